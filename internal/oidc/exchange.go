package oidc

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"netbank/cluster/phrase"
)

// tokenAnswer is what the token endpoint has answered (RFC 6749, sections 5.1 and 5.2).
type tokenAnswer struct {
	IDToken     string `json:"id_token"`
	AccessToken string `json:"access_token"` // shows only that the code was accepted
	Error       string `json:"error"`

	status int       // 0 if there was no answer
	sent   time.Time // by the header Date, or else by this node's clock
}

// exchange sends a code to the token endpoint. It returns an answer also with a fault. It does not use package oauth2, which
// refuses an answer without an access token.
func (c *Client) exchange(ctx context.Context, m *metadata, code, verifier string) (answer tokenAnswer, _ *fault) {
	request, err := c.tokenRequest(ctx, m, code, verifier)
	if err != nil {
		return answer, badAnswer(m.TokenURL)
	}
	response, body, f := c.send(request)
	if f != nil {
		return answer, f
	}
	answer = parseTokenAnswer(body)
	answer.status = response.StatusCode
	answer.sent, err = http.ParseTime(response.Header.Get("Date"))
	if err != nil {
		answer.sent = time.Now()
	}
	return answer, answer.fault(m.TokenURL)
}

// parseTokenAnswer reads JSON, or the form with which some providers answer instead. What cannot be read stays empty.
func parseTokenAnswer(body []byte) (answer tokenAnswer) {
	if json.Valid(body) {
		_ = json.Unmarshal(body, &answer)
		return answer
	}
	form, _ := url.ParseQuery(strings.TrimSpace(string(body)))
	return tokenAnswer{IDToken: form.Get("id_token"), AccessToken: form.Get("access_token"), Error: form.Get("error")}
}

// fault says why the answer of the endpoint at this address has no token, or is nil.
func (a *tokenAnswer) fault(address string) *fault {
	reason := standardCode(a.Error)
	succeeded := a.status/100 == 2 && a.Error == ""
	hasToken := a.IDToken != "" || a.AccessToken != ""
	switch {
	case succeeded && hasToken:
		return nil
	case succeeded:
		return badAnswer(address)
	case a.status >= http.StatusInternalServerError:
	case reason == "invalid_grant", reason == "invalid_request" && a.status == http.StatusBadRequest:
		return &fault{ErrCode, phrase.New("oidc.code", "code", reason)}
	case reason == "invalid_client", reason == "unauthorized_client", reason == "unsupported_grant_type", a.status == http.StatusUnauthorized:
		return &fault{ErrUnavailable, phrase.New(keyClientRefused, "status", a.status, "code", reason)}
	}
	return badStatus(address, a.status)
}

// showsOutage reports whether the provider itself has not answered, whatever the code was.
func (a *tokenAnswer) showsOutage() bool {
	return slices.Contains([]int{0, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout}, a.status)
}

// tokenRequest sends the secret in one way only, because a first attempt in the wrong way may use up the code.
func (c *Client) tokenRequest(ctx context.Context, m *metadata, code, verifier string) (*http.Request, error) {
	form := url.Values{"grant_type": {"authorization_code"}, "code": {code}, "code_verifier": {verifier}, "redirect_uri": {c.publicURL(ReturnPath)}}
	if c.config.SecretInBody {
		form.Set("client_id", c.config.ClientID)
		form.Set("client_secret", c.config.Secret())
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, m.TokenURL, strings.NewReader(form.Encode()))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	request.Header.Set("Accept", "application/json")
	if !c.config.SecretInBody {
		request.SetBasicAuth(url.QueryEscape(c.config.ClientID), url.QueryEscape(c.config.Secret())) // RFC 6749, section 2.3.1
	}
	return request, nil
}
