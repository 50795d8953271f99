package oidc

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"netbank/internal/lab/provider"
)

func (r *rig) wantSignOutLink(want bool) {
	r.Helper()
	r.wantUp(true, "")
	if link := r.client.SignOutURL(); (link != "") != want {
		r.Errorf("the sign-out link is %q; want one: %v", link, want)
	}
}

func TestThereIsNoSignOutLinkThatTheProviderRefuses(t *testing.T) {
	f := func(answer http.HandlerFunc, works bool) {
		t.Helper()
		simulate(t, nil, func(r *rig) {
			r.handle(provider.SignOutPath, answer)
			mistakes, doubts := r.client.Check(r.Context())
			if warns := strings.Contains(fmt.Sprint(doubts), "id_token_hint"); mistakes != nil || warns == works {
				r.Errorf("mistakes: %v; doubts: %v", mistakes, doubts)
			}
		})
		simulate(t, nil, func(r *rig) {
			r.handle(provider.SignOutPath, answer)
			r.run()
			r.wantSignOutLink(works)
			r.wantAccepted()
		})
	}
	f(answerWith(http.StatusBadRequest, "id_token_hint is missing"), false)
	f(answerWith(http.StatusUnauthorized, ""), false)
	f(redirectTo("/login;jsessionid=1"), false) // Spring, whose error page needs a sign-in
	f(redirectTo("/oauth2/fallbacks/error?error=invalid_request"), false)
	f(redirectTo("/Home/Error?errorId=1"), false)
	f(redirectTo(bankURL+SignedOutPath+"?error=invalid_request"), false)

	f(nil, true)
	f(answerWith(http.StatusOK, "Do you want to sign out?"), true)
	f(redirectTo("/login/logout"), true)
	f(redirectTo("/login?logout"), true)
	f(answerWith(http.StatusForbidden, "a firewall that lets only browsers pass"), true)
	f(answerWith(http.StatusBadGateway, ""), true)
	f(hang, true)
}

func TestTheSignOutLinkFollowsTheProviderWithinTenMinutes(t *testing.T) {
	running(t, func(r *rig) {
		f := func(answer http.HandlerFunc, want bool) {
			r.Helper()
			r.handle(provider.SignOutPath, answer)
			time.Sleep(signOutProbeEvery + probeEvery)
			r.wantSignOutLink(want)
		}
		f(answerWith(http.StatusBadRequest, ""), false)
		f(answerWith(http.StatusServiceUnavailable, ""), false)
		f(nil, true)
		if got := r.count(provider.SignOutPath); got > 15 {
			r.Errorf("%d requests in half an hour", got)
		}
	})
}
