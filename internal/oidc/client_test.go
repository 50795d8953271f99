package oidc

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/oauth2"

	"netbank/internal/lab/provider"
)

func TestATripNamesItsCustomerOnce(t *testing.T) {
	running(t, func(r *rig) {
		trip, code := r.depart()
		if id, err := r.client.Identify(trip, code, issuer, 0); id != customer || err != nil {
			r.Errorf("customer %d: %v", id, err)
		}
		if _, err := r.client.Identify(trip, code, issuer, 0); !errors.Is(err, ErrCode) {
			r.Errorf("a used code gives %v", err)
		}
	})
}

func TestTheCodeOfAnotherTripIsRefused(t *testing.T) {
	running(t, func(r *rig) {
		trip, _ := r.depart()
		_, code := r.depart()
		if _, err := r.client.Identify(trip, code, issuer, 0); !errors.Is(err, ErrCode) {
			r.Errorf("got %v", err)
		}
	})
}

func TestTheAddressesAskForAFreshSignInAndLeadBack(t *testing.T) {
	change := func(c *Config, _ *provider.Config) {
		c.Scopes = []string{"bank", "openid"}
		c.PublicURL += "/"
	}
	simulate(t, change, func(r *rig) {
		if _, err := r.client.SignInURL(Trip{}, "", ""); !errors.Is(err, ErrUnavailable) || r.client.SignOutURL() != "" {
			r.Errorf("before the first probe: %v, %q", err, r.client.SignOutURL())
		}
		r.rewrite(provider.DiscoveryPath, func(m claims) { m["end_session_endpoint"] = encode(issuer + "/logout?realm=1") })
		r.run()
		got, _ := r.client.SignInURL(Trip{Nonce: "n", Verifier: "v"}, "ticket", "zh-CN")
		want := issuer + "/authorize?" + url.Values{
			"client_id": {"netbank"}, "redirect_uri": {bankURL + "/provider/return"}, "response_type": {"code"}, "scope": {"openid bank"},
			"state": {"ticket"}, "nonce": {"n"}, "code_challenge": {oauth2.S256ChallengeFromVerifier("v")}, "code_challenge_method": {"S256"},
			"prompt": {"login"}, "max_age": {"0"}, "ui_locales": {"zh-CN"},
		}.Encode()
		if got != want {
			r.Errorf("got  %s\nwant %s", got, want)
		}
		want = issuer + "/logout?client_id=netbank&post_logout_redirect_uri=" + url.QueryEscape(bankURL+"/signed-out") + "&realm=1"
		if got := r.client.SignOutURL(); got != want {
			r.Errorf("got  %s\nwant %s", got, want)
		}
		r.rewrite(provider.DiscoveryPath, func(m claims) { m["end_session_endpoint"] = encode("javascript:alert(1)") })
		time.Sleep(time.Minute)
		r.wantUp(true, "")
		if got := r.client.SignOutURL(); got != "" {
			r.Errorf("customers are sent to %s", got)
		}
	})
}

func TestTheSecretIsSentInOneWayAndOneRequest(t *testing.T) {
	for _, inBody := range []bool{false, true} {
		change := func(ours *Config, theirs *provider.Config) {
			ours.SecretInBody = inBody
			theirs.SecretInBody = inBody
		}
		simulate(t, change, func(r *rig) {
			r.run()
			before := r.count(provider.TokenPath)
			r.wantAccepted()
			r.setSecret("wrong")
			r.wantRefused(ErrUnavailable, "invalid_client")
			if got := r.count(provider.TokenPath) - before; got != 2 {
				r.Errorf("two returns have made %d requests", got)
			}
		})
	}
}

func TestOfAnAnswerOnlyTheIDTokenIsNeeded(t *testing.T) {
	running(t, func(r *rig) {
		for _, edit := range []func(claims){set("access_token", ""), set("access_token", `""`), set("expires_in", `"soon"`), set("token_type", "7")} {
			r.rewrite(provider.TokenPath, edit)
			r.wantAccepted()
		}
		r.rewrite(provider.TokenPath, set("id_token", ""))
		r.wantRefused(ErrToken, "no ID token")
		r.rewrite(provider.TokenPath, set("error", `"invalid_grant"`))
		r.wantRefused(ErrCode, "invalid_grant")
	})
}

func TestAnAnswerMayBeAForm(t *testing.T) {
	f := func(body string, want tokenAnswer) {
		t.Helper()
		if got := parseTokenAnswer([]byte(body)); got != want {
			t.Errorf("%q is read as %+v", body, got)
		}
	}
	f("access_token=a%2Bb&id_token=x.y.z&token_type=bearer", tokenAnswer{IDToken: "x.y.z", AccessToken: "a+b"})
	f("id_token=x.y.z\r\n", tokenAnswer{IDToken: "x.y.z"})
	f("error=invalid_grant", tokenAnswer{Error: "invalid_grant"})
	f("<h1>Bad code</h1>", tokenAnswer{})
}

func TestTheSecretFollowsNoRedirect(t *testing.T) {
	running(t, func(r *rig) {
		r.handle(provider.TokenPath, http.RedirectHandler(issuer+"/elsewhere", http.StatusTemporaryRedirect).ServeHTTP)
		r.wantRefused(ErrUnavailable, "status 307")
		if r.count("/elsewhere") != 0 {
			r.Error("the redirect was followed")
		}
	})
}

// set returns an edit of one claim; "" removes it.
func set(name, value string) func(claims) {
	return func(c claims) {
		c[name] = json.RawMessage(value)
		if value == "" {
			delete(c, name)
		}
	}
}

func shift(by time.Duration, names ...string) func(claims) {
	return func(c claims) {
		for _, name := range names {
			seconds, _ := strconv.ParseInt(string(c[name]), 10, 64)
			c[name] = encode(seconds + int64(by.Seconds()))
		}
	}
}

func both(first, second func(claims)) func(claims) {
	return func(c claims) {
		first(c)
		second(c)
	}
}

// judge wants a token with edited claims to be refused for a reason, or accepted if that is "".
func judge(t *testing.T, why string, edit func(claims)) {
	t.Helper()
	running(t, func(r *rig) {
		r.edit = edit
		if why == "" {
			r.wantAccepted()
		} else {
			r.wantRefused(ErrToken, why)
		}
	})
}

func TestAWrongNonceIssuerAudienceOrPartyIsRefused(t *testing.T) {
	judge(t, "nonce", set("nonce", `"other"`))
	judge(t, "nonce", set("nonce", ""))
	judge(t, "another issuer", set("iss", `"`+issuer+`/"`))
	judge(t, "another issuer", set("iss", ""))
	judge(t, "audience", set("aud", `"other"`))
	judge(t, "audience", both(set("aud", `"other"`), set("azp", `"netbank"`)))
	judge(t, "azp", set("azp", `"other"`))
	judge(t, "azp", set("azp", `["netbank"]`))
	judge(t, "azp", set("aud", `["netbank","other"]`))
	judge(t, "", both(set("aud", `["netbank","other"]`), set("azp", `"netbank"`)))
}

func TestATokenWithoutASubjectIsRefused(t *testing.T) {
	judge(t, "no claim sub", set("sub", ""))
	judge(t, "no claim sub", set("sub", `""`))
	judge(t, "no claim sub", set("sub", "null"))
	judge(t, "", set("sub", `"0"`))
}

func TestTheReturnMustNameTheIssuerIfItNamesOneOrTheProviderSaysSo(t *testing.T) {
	f := func(announced bool, named string, want error) {
		t.Helper()
		simulate(t, nil, func(r *rig) {
			r.rewrite(provider.DiscoveryPath, func(m claims) { m["authorization_response_iss_parameter_supported"] = encode(announced) })
			r.run()
			for range failedUsersMax {
				trip, code := r.depart()
				if _, err := r.client.Identify(trip, code, named, 0); !errors.Is(err, want) {
					r.Errorf("announced %v, named %q: %v", announced, named, err)
				}
			}
			r.wantUp(true, "") // anybody can name an issuer
		})
	}
	f(true, "", ErrToken)
	f(true, issuer+"/", ErrToken)
	f(false, "https://other.example", ErrToken)
	f(false, "", nil)
}

func TestTheSignInMustHaveHappenedDuringTheTrip(t *testing.T) {
	judge(t, "prompt=login", shift(-time.Hour, "auth_time"))
	judge(t, "prompt=login", shift(-13*time.Second, "auth_time"))
	judge(t, "", shift(-12*time.Second, "auth_time")) // the trip, and the slack
	judge(t, "", shift(-time.Second, "auth_time"))
	judge(t, "auth_time", set("auth_time", ""))
	judge(t, "auth_time", set("auth_time", "null"))
	judge(t, "auth_time", set("auth_time", `"NaN"`))
	judge(t, "auth_time", set("auth_time", "946684800000")) // milliseconds
	judge(t, "iat", set("iat", ""))
}

func TestTheProvidersClockMayBeAMinuteOff(t *testing.T) {
	judge(t, "", shift(-time.Minute-time.Second, "iat", "exp", "auth_time"))
	judge(t, "", both(shift(time.Minute, "iat", "exp", "auth_time"), func(c claims) { c["nbf"] = c["iat"] }))
	judge(t, "expired", shift(-time.Hour, "iat", "exp", "auth_time"))
	judge(t, "expired", set("exp", ""))
}

// dateAnswers gives the token endpoint's answers a header Date, by a clock that is this far ahead.
func (r *rig) dateAnswers(ahead time.Duration) {
	r.handle(provider.TokenPath, func(w http.ResponseWriter, request *http.Request) {
		w.Header().Set("Date", time.Now().Add(ahead).UTC().Format(http.TimeFormat))
		r.provider.ServeHTTP(w, request)
	})
}

func TestABackdatedTokenNeitherHidesAFreshSignInNorPassesAnOldOne(t *testing.T) {
	// clockAhead is that of the provider. If it is right, the answers have no Date.
	f := func(backdated, clockAhead time.Duration) {
		t.Helper()
		running(t, func(r *rig) {
			if clockAhead != 0 {
				r.dateAnswers(clockAhead)
			}
			dates := both(shift(clockAhead, "iat", "auth_time"), both(shift(-backdated, "iat"), shift(time.Hour, "exp")))
			r.edit = dates
			r.wantAccepted()
			for _, age := range []time.Duration{13 * time.Second, 4 * time.Minute, 5 * time.Minute, 10 * time.Minute} {
				r.edit = both(dates, shift(-age, "auth_time"))
				r.wantRefused(ErrToken, "prompt=login")
			}
		})
	}
	f(5*time.Minute, 0)
	f(10*time.Minute, 0)
	f(time.Minute, 0)
	f(5*time.Minute, 20*time.Minute)
	f(5*time.Minute, -20*time.Minute)
	f(0, -20*time.Minute)
	f(0, 20*time.Minute)
}

func TestAProxyWithAnotherClockThanTheProvidersStopsNobody(t *testing.T) {
	f := func(providerAhead, proxyAhead time.Duration) {
		t.Helper()
		running(t, func(r *rig) {
			r.dateAnswers(proxyAhead)
			r.edit = shift(providerAhead, "iat", "exp", "auth_time")
			r.wantAccepted()
			r.edit = both(r.edit, shift(-13*time.Second, "auth_time"))
			r.wantRefused(ErrToken, "prompt=login")
		})
	}
	f(-90*time.Second, 0)
	f(10*time.Minute, 0)
	f(0, time.Hour)
	f(0, -time.Hour)
}

func TestASlowExchangeDoesNotAgeASignIn(t *testing.T) {
	running(t, func(r *rig) {
		r.handle(provider.TokenPath, func(w http.ResponseWriter, request *http.Request) {
			time.Sleep(8 * time.Second)
			r.provider.ServeHTTP(w, request)
		})
		r.edit = shift(-9*time.Second, "auth_time")
		r.wantAccepted()
	})
}

func TestOnlyTheClaimCounts(t *testing.T) {
	others := both(both(set("email", `"8@bank.example"`), set("sub", `"8"`)), set("Customer_ID", `"8"`))
	judge(t, "", others)
	judge(t, "no claim customer_id", both(others, set("customer_id", "")))
	for _, value := range []string{
		`null`, `true`, `""`, `0`, `"0"`, `-7`, `7.0`, `7e0`, `"007"`, `"+7"`, `" 7"`, `"7_0"`, `["7"]`, `{"id":7}`, `"ann"`, `18446744073709551616`,
	} {
		judge(t, "not a customer's id", set("customer_id", value))
	}
}

func TestALargeIDIsReadExactly(t *testing.T) {
	running(t, func(r *rig) {
		for _, want := range []uint64{1<<53 + 1, 1<<64 - 1} {
			for _, form := range []string{`%d`, `"%d"`} {
				r.edit = set("customer_id", fmt.Sprintf(form, want))
				if got, err := r.signIn(); got != want {
					r.Errorf("%d is read as %d: %v", want, got, err)
				}
			}
		}
	})
}

func FuzzAnIDHasOneSpelling(f *testing.F) {
	for _, seed := range []string{`7`, `"7"`, `"07"`, `null`, `1e3`, `"\u0037"`, ``} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, claim []byte) {
		id, ok := parseCustomer(claim)
		want := strconv.FormatUint(id, 10)
		var text string
		json.Unmarshal(claim, &text)
		if spelled := string(claim) == want || text == want; ok && (id == 0 || !spelled) {
			t.Errorf("%q is read as %d", claim, id)
		}
	})
}

func TestNothingThatTheProviderSendsReachesAnErrorOrTheLog(t *testing.T) {
	const private = "hush-4711"
	f := func(fault func(*rig)) {
		t.Helper()
		running(t, func(r *rig) {
			fault(r)
			_, err := r.signIn()
			time.Sleep(time.Minute)
			synctest.Wait()
			if said := fmt.Sprint(err, r.client.Conditions(), r.logged()); err == nil || strings.Contains(said, private) {
				r.Errorf("said: %s", said)
			}
		})
	}
	for _, status := range []int{200, 400, 401, 500} {
		for _, body := range []string{`{"error":"%s"}`, `{"error":"invalid_grant","error_description":"%s"}`, `<p>%s`, `{"access_token":"a","id_token":"%s"}`} {
			f(func(r *rig) { r.handle(provider.TokenPath, answerWith(status, fmt.Sprintf(body, private))) })
		}
	}
	for _, claim := range []string{"iss", "aud", "azp", "nonce", "exp", "auth_time", "customer_id"} {
		f(func(r *rig) { r.edit = set(claim, `"`+private+`"`) })
	}
}

func TestExchangesAreBoundedInNumberAndTime(t *testing.T) {
	simulate(t, nil, func(r *rig) {
		r.client.Probe(r.Context())
		r.handle(provider.TokenPath, hang)
		before := r.count(provider.TokenPath)
		start := time.Now()
		var all sync.WaitGroup
		for range 2 * ExchangesMax {
			all.Go(func() {
				if _, err := r.client.Identify(Trip{}, "code", issuer, 0); !errors.Is(err, ErrUnavailable) {
					r.Errorf("got %v", err)
				}
			})
		}
		synctest.Wait()
		if got := r.count(provider.TokenPath) - before; got != ExchangesMax {
			r.Errorf("%d exchanges at once", got)
		}
		all.Wait()
		if took := time.Since(start); took >= 10*time.Second {
			r.Errorf("returns have waited for %v", took)
		}
		r.handle(provider.TokenPath, nil)
		r.wantAccepted()
	})
}

func TestMetricsCountReturnsByResult(t *testing.T) {
	running(t, func(r *rig) {
		registry := prometheus.NewRegistry()
		r.must(r.client.Register(registry))
		r.wantAccepted()
		r.wantAccepted()
		r.client.Identify(Trip{}, "wrong", issuer, 0)
		families, err := registry.Gather()
		r.must(err)
		var got string
		for _, m := range families[0].Metric {
			got += fmt.Sprintf("%s=%v ", m.Label[0].GetValue(), m.Counter.GetValue())
		}
		if got != "accepted=2 code-refused=1 token-refused=0 unavailable=0 " || families[1].Metric[0].Gauge.GetValue() != 1 {
			r.Errorf("got %s, and %v", got, families[1])
		}
	})
}
