package oidc

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"netbank/internal/health"
	"netbank/internal/lab/provider"
)

func TestAnIssuerThatDiffersByASlashIsShownAndNeverTrimmed(t *testing.T) {
	f := func(ours, theirs string, code health.Code) {
		t.Helper()
		change := func(c *Config, p *provider.Config) {
			c.Issuer = ours
			p.Issuer = theirs
		}
		simulate(t, change, func(r *rig) {
			r.run()
			if code == "" {
				r.wantUp(true, "")
			} else {
				r.wantUp(false, code, `"`+ours+`"`, `"`+theirs+`"`)
			}
		})
	}
	f(issuer+"/", issuer, "provider-issuer-differs")
	f(issuer, issuer+"/", "provider-issuer-differs")
	f(issuer+"/", issuer+"/", "")
}

func TestAProviderThatIsDownIsNoticedAndRecoversWithinSeconds(t *testing.T) {
	simulate(t, nil, func(r *rig) {
		r.provider.SetDown(true)
		r.run()
		for range 2 {
			r.wantUp(false, "provider-unreachable", "status 503")
			time.Sleep(time.Minute)
			r.provider.SetDown(false)
			time.Sleep(2 * time.Second)
			r.wantUp(true, "")
			r.wantAccepted()
			r.provider.SetDown(true)
			time.Sleep(8 * time.Second)
		}
		if got := strings.Count(r.logged(), "\n"); got != 5 {
			r.Errorf("the log should have a line for each change:\n%s", r.logged())
		}
	})
}

func TestAGoodProviderIsAskedOnlyForItsDescription(t *testing.T) {
	running(t, func(r *rig) {
		time.Sleep(time.Minute + time.Second)
		if got := fmt.Sprint(r.count(provider.DiscoveryPath), r.count(provider.KeysPath), r.count(provider.TokenPath)); got != "13 1 1" {
			r.Errorf("requests for the description, keys and tokens: %s", got)
		}
	})
}

func TestATokenEndpointThatKeepsFailingIsDownUntilItWorks(t *testing.T) {
	f := func(fault http.HandlerFunc, code health.Code) {
		t.Helper()
		running(t, func(r *rig) {
			r.handle(provider.TokenPath, fault)
			r.wantRefused(ErrUnavailable, "")
			time.Sleep(25 * time.Second)
			r.wantUp(false, code)
			r.handle(provider.TokenPath, nil)
			time.Sleep(7 * time.Second)
			r.wantUp(true, "")
			r.wantAccepted()
		})
	}
	f(hang, "provider-unreachable")
	f(answerWith(http.StatusBadGateway, `{"error":"invalid_grant"}`), "provider-unreachable")
	f(answerWith(http.StatusServiceUnavailable, ""), "provider-unreachable")
	f(answerWith(http.StatusBadRequest, `{"error":"invalid_client"}`), "provider-refuses-client")
	f(answerWith(http.StatusUnauthorized, ""), "provider-refuses-client")
}

// answerUnknownCodes replaces the provider's refusals of codes.
func (r *rig) answerUnknownCodes(h http.HandlerFunc) {
	r.handle(provider.TokenPath, func(w http.ResponseWriter, request *http.Request) {
		answer := httptest.NewRecorder()
		r.provider.ServeHTTP(answer, request)
		if answer.Code == http.StatusBadRequest {
			h(w, request)
			return
		}
		answerWith(answer.Code, answer.Body.String())(w, request)
	})
}

// oddRefusals are answers to an unknown code that RFC 6749 does not allow.
var oddRefusals = []http.HandlerFunc{
	answerWith(http.StatusInternalServerError, `{"error":"server_error"}`),
	answerWith(http.StatusBadRequest, "No such code"),
	answerWith(http.StatusBadRequest, `{"error":"The code has expired"}`),
	answerWith(http.StatusNotFound, "<p>Not found"),
	answerWith(http.StatusOK, "No such code"),
}

func TestAProviderIsUsedHoweverItRefusesAnUnknownCode(t *testing.T) {
	for _, refusal := range oddRefusals {
		simulate(t, nil, func(r *rig) {
			r.answerUnknownCodes(refusal)
			mistakes, doubts := r.client.Check(r.Context())
			if mistakes != nil || !strings.Contains(fmt.Sprint(doubts), "made-up code") {
				r.Errorf("mistakes: %v; doubts: %v", mistakes, doubts)
			}
			r.run()
			time.Sleep(time.Minute)
			r.wantUp(true, "")
			r.wantAccepted()
			if got := r.count(provider.TokenPath); got > 3 {
				r.Errorf("%d requests for tokens", got)
			}
		})
	}
}

func TestATokenEndpointThatBeginsToFailIsNamedButStaysInUse(t *testing.T) {
	running(t, func(r *rig) {
		for range 2 {
			r.handle(provider.TokenPath, answerWith(http.StatusInternalServerError, ""))
			r.wantRefused(ErrUnavailable, "status 500")
			time.Sleep(time.Minute)
			r.wantUp(true, "provider-unreachable", "status 500")
			r.handle(provider.TokenPath, nil)
			time.Sleep(2 * probeEvery)
			r.wantUp(true, "")
		}
		r.answerUnknownCodes(answerWith(http.StatusInternalServerError, "")) // as after an upgrade
		r.client.Identify(Trip{}, "made-up", issuer, 0)
		time.Sleep(time.Minute)
		r.wantAccepted()
		time.Sleep(time.Minute)
		r.wantUp(true, "")
	})
}

func TestAWrongSecretIsFoundWithoutACustomerAndItsCorrectionToo(t *testing.T) {
	simulate(t, nil, func(r *rig) {
		r.setSecret("wrong")
		r.run()
		r.wantUp(false, "provider-refuses-client", "--oidc-secret-file")
		r.setSecret(secret)
		time.Sleep(2 * time.Second)
		r.wantUp(true, "")
	})
}

func TestWrongCodesNeverMakeTheProviderDown(t *testing.T) {
	running(t, func(r *rig) {
		r.handle(provider.TokenPath, func(w http.ResponseWriter, request *http.Request) {
			if request.PostFormValue("code") == "crash" {
				w.WriteHeader(http.StatusInternalServerError)
				return
			}
			r.provider.ServeHTTP(w, request)
		})
		for code, want := range map[string]error{"wrong": ErrCode, "": ErrCode, "crash": ErrUnavailable} {
			for range 60 {
				if _, err := r.client.Identify(Trip{}, code, issuer, 0); !errors.Is(err, want) || !r.client.Up() {
					r.Fatalf("%q gives %v; up: %v", code, err, r.client.Up())
				}
				time.Sleep(time.Second)
			}
			r.wantUp(true, "")
			r.wantAccepted()
		}
	})
}

func TestAStallOfSomeSecondsDoesNotMakeTheProviderDown(t *testing.T) {
	running(t, func(r *rig) {
		r.handle(provider.TokenPath, hang)
		r.handle(provider.DiscoveryPath, hang)
		r.wantRefused(ErrUnavailable, "in time")
		r.handle(provider.TokenPath, nil)
		r.handle(provider.DiscoveryPath, nil)
		time.Sleep(time.Minute)
		r.wantUp(true, "")
		if strings.Contains(r.logged(), "down") {
			r.Error(r.logged())
		}
	})
}

func TestRefusedTokensAreAConditionOnlyIfSeveralUsersInARowMeetThem(t *testing.T) {
	running(t, func(r *rig) {
		r.edit = set("customer_id", "")
		for range 3 * failedUsersMax {
			r.wantRefused(ErrToken, "no claim")
		}
		r.wantUp(true, "")
		for user := range failedUsersMax - 1 {
			r.edit = both(set("auth_time", ""), set("sub", fmt.Sprintf(`"%d"`, user)))
			r.wantRefused(ErrToken, "auth_time")
		}
		r.wantUp(true, "provider-sign-ins-failing", "auth_time")
		r.edit = func(claims) {}
		r.wantAccepted()
		r.wantUp(true, "")
	})
}

func TestRefusedCodesAreAConditionOnceSeveralKnownCustomersInARowMeetThem(t *testing.T) {
	f := func(refusal http.HandlerFunc, why string) {
		t.Helper()
		simulate(t, nil, func(r *rig) {
			r.handle(provider.TokenPath, refusal)
			r.run()
			for owner := range uint64(failedUsersMax) {
				r.wantUp(true, "")
				for range 2 * failedUsersMax {
					trip, code := r.depart()
					trip.DeviceOwner = owner + 1
					r.client.Identify(trip, code, issuer, 0)
				}
			}
			r.wantUp(true, "provider-sign-ins-failing", why)
			r.handle(provider.TokenPath, nil)
			r.wantAccepted()
			r.wantUp(true, "")
		})
	}
	f(answerWith(http.StatusBadRequest, `{"error":"invalid_grant"}`), "invalid_grant")
	f(answerWith(http.StatusBadRequest, `{"error":"invalid_request"}`), "invalid_request")
	f(answerWith(http.StatusInternalServerError, ""), "status 500")
}

func TestMadeUpCodesRaiseNoConditionAndAreLoggedOnceAMinute(t *testing.T) {
	for _, refusal := range append(oddRefusals, answerWith(http.StatusBadRequest, `{"error":"invalid_grant"}`)) {
		simulate(t, nil, func(r *rig) {
			r.answerUnknownCodes(refusal)
			r.run()
			for i := range uint64(180) {
				r.client.Identify(Trip{DeviceOwner: i % 2 * customer}, "made-up", issuer, 0) // a stranger, and one customer
				time.Sleep(time.Second)
				r.wantUp(true, "")
			}
			if got := strings.Count(r.logged(), "no token for a code"); got != 3 {
				r.Errorf("%d lines in three minutes:\n%s", got, r.logged())
			}
		})
	}
}

func TestARateLimitThatMadeUpCodesUseUpIsNoCondition(t *testing.T) {
	running(t, func(r *rig) {
		r.handle(provider.TokenPath, answerWith(http.StatusTooManyRequests, ""))
		for range 60 {
			r.client.Identify(Trip{}, "made-up", issuer, 0)
			time.Sleep(time.Second)
			r.wantUp(true, "")
		}
	})
}

func TestADescriptionThatIsUnsafeOrTooLargeIsNotUsed(t *testing.T) {
	f := func(edit func(claims), why string) {
		t.Helper()
		simulate(t, nil, func(r *rig) {
			r.rewrite(provider.DiscoveryPath, edit)
			r.run()
			r.wantUp(false, "provider-unreachable", why)
			if r.count(provider.TokenPath) != 0 {
				r.Error("the secret was sent")
			}
		})
	}
	for _, name := range []string{"authorization_endpoint", "token_endpoint", "jwks_uri"} {
		f(set(name, `"http://login.bank.example/realms/bank/token"`), name)
		f(set(name, ""), name)
	}
	f(set("padding", `"`+strings.Repeat("x", answerBytesMax)+`"`), "no answer that OpenID Connect knows")
}

func TestCheckFindsTheUsualMistakes(t *testing.T) {
	f := func(change func(*Config, *provider.Config), fault func(*rig), mistake, doubt string) {
		t.Helper()
		simulate(t, change, func(r *rig) {
			if fault != nil {
				fault(r)
			}
			mistakes, doubts := r.client.Check(r.Context())
			says := func(err error, want string) bool {
				return (err == nil) == (want == "") && strings.Contains(fmt.Sprint(err), want)
			}
			if !says(mistakes, mistake) || !says(doubts, doubt) {
				r.Errorf("mistakes: %v; doubts: %v; want %q and %q", mistakes, doubts, mistake, doubt)
			}
		})
	}
	describes := func(name, value string) func(*rig) {
		return func(r *rig) { r.rewrite(provider.DiscoveryPath, set(name, value)) }
	}
	signIn := func(h http.HandlerFunc) func(*rig) { return func(r *rig) { r.handle(provider.SignInPath, h) } }
	f(nil, nil, "", "")
	f(nil, func(r *rig) { r.handle(provider.DiscoveryPath, hang) }, "", "has not answered")
	f(func(c *Config, _ *provider.Config) { c.Issuer += "/" }, nil, "last slash", "")
	f(func(c *Config, _ *provider.Config) { c.Issuer += "x" }, nil, "", "status 404")
	f(nil, func(r *rig) { r.setSecret("wrong") }, "invalid_client", "")
	f(func(c *Config, _ *provider.Config) { c.SecretInBody = true }, nil, "--oidc-secret-in-body", "")
	f(func(_ *Config, p *provider.Config) { p.ReturnURL = bankURL }, nil, "register the return address "+bankURL+ReturnPath, "")
	f(nil, describes("response_types_supported", `["id_token"]`), "code flow", "")
	f(nil, describes("code_challenge_methods_supported", `["plain"]`), "", "PKCE")
	f(nil, describes("id_token_signing_alg_values_supported", `["HS256"]`), "none of RSA", "")
	f(nil, func(r *rig) { r.answerUnknownCodes(answerWith(http.StatusBadRequest, `{"error":"invalid_request"}`)) }, "", "may refuse every code")
	f(nil, func(r *rig) { r.publish() }, "no public signing key", "")
	f(nil, signIn(http.RedirectHandler(bankURL+ReturnPath+"?error=invalid_scope", http.StatusFound).ServeHTTP), "invalid_scope", "")
	f(nil, signIn(http.RedirectHandler("/login", http.StatusFound).ServeHTTP), "", "")

	refuses := func(code string) func(*rig) { return signIn(redirectTo(bankURL + ReturnPath + "?error=" + code)) }
	f(nil, refuses("invalid_request"), "invalid_request; it may demand pushed", "")
	f(nil, refuses("invalid_request_object"), "invalid_request_object", "")
	f(nil, refuses("Use+PAR"), "an error of its own", "")
	f(nil, signIn(redirectTo("/oops?error=invalid_request")), "invalid_request", "")
	f(nil, describes("require_pushed_authorization_requests", "true"), "demands pushed", "")
	f(nil, describes("require_signed_request_object", "true"), "demands signed", "")
	f(nil, describes("require_pushed_authorization_requests", "false"), "", "")
	f(nil, describes("require_pushed_authorization_requests", `"false"`), "", "")
	f(nil, describes("pushed_authorization_request_endpoint", `"`+issuer+`/par"`), "", "")
	f(nil, refuses("temporarily_unavailable"), "", "temporarily_unavailable")
	f(nil, refuses("access_denied"), "", "access_denied")
	f(nil, signIn(answerWith(http.StatusForbidden, "")), "", "status 403")
}
