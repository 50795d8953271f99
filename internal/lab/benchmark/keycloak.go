package benchmark

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"html"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"time"

	"golang.org/x/crypto/argon2"

	"netbank/bench/load"
	"netbank/bench/scenario"
	"netbank/session"
)

const (
	// keycloakWait bounds its start, and each request.
	keycloakWait      = 5 * time.Minute
	keycloakAnswerMax = 1 << 20
	// keycloakReturn is where Keycloak sends people who have signed in. Nobody goes there.
	keycloakReturn = "https://shop.example/return"
	hashBytes      = 32
)

// keycloak is a running Keycloak with the realm bank.
type keycloak struct {
	base     string
	password string // of the administrator and of all users
	users    int
	client   *http.Client
}

// RaiseKeycloak implements scenario.PeerRig.
func (r *rig) RaiseKeycloak(ctx context.Context, users int) (*scenario.SignInPeer, error) {
	r.lower()
	reserved, err := r.reserve(1)
	if err != nil {
		return nil, err
	}
	k := &keycloak{base: "http://" + reserved.Addrs[0], password: rand.Text(), users: users, client: &http.Client{
		Timeout:       keycloakWait,
		Transport:     &http.Transport{MaxIdleConnsPerHost: load.ConnectionsMax},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}
	const spi = "--spi-password-hashing--argon2--"
	cost := session.Standard
	// Each hash allocates its memory anew, so the default heap of 512 MB would be collected all the time.
	err = r.run(ctx, r.dir, scenario.Keycloak, k.base+"/realms/master", keycloakWait,
		"env", "JAVA_OPTS_KC_HEAP=-Xms2g -Xmx2g", "KC_BOOTSTRAP_ADMIN_USERNAME=admin", "KC_BOOTSTRAP_ADMIN_PASSWORD="+k.password,
		r.peers[scenario.Keycloak], "start", "--db=dev-mem", "--cache=local", "--http-enabled=true",
		"--http-host=127.0.0.1", fmt.Sprint("--http-port=", reserved.First), "--hostname="+k.base,
		fmt.Sprint(spi, "memory=", cost.MemoryKiB), fmt.Sprint(spi, "iterations=", cost.Passes), fmt.Sprint(spi, "parallelism=", cost.Lanes),
	)
	if err == nil {
		err = k.admin(ctx, http.MethodPost, "", k.realm(), nil)
	}
	if err != nil {
		return nil, fmt.Errorf("benchmark: starting Keycloak: %w", err)
	}
	return &scenario.SignInPeer{PID: r.processes[0].PID, SignIn: k.signIn, CheckHash: k.checkHash}, nil
}

// The parts of Keycloak's admin API that are used. Two fields of a credential are JSON in a string.
type (
	keycloakRealm struct {
		Realm   string           `json:"realm"`
		Enabled bool             `json:"enabled"`
		Clients []keycloakClient `json:"clients"`
		Users   []keycloakUser   `json:"users"`
	}
	keycloakClient struct {
		ClientID     string   `json:"clientId"`
		PublicClient bool     `json:"publicClient"`
		RedirectURIs []string `json:"redirectUris"`
	}
	keycloakUser struct {
		ID          string               `json:"id"`
		Username    string               `json:"username"`
		Email       string               `json:"email"`
		FirstName   string               `json:"firstName"`
		LastName    string               `json:"lastName"`
		Enabled     bool                 `json:"enabled"`
		Credentials []keycloakCredential `json:"credentials"`
	}
	keycloakCredential struct {
		Type           string `json:"type"`
		CredentialData string `json:"credentialData"`
		SecretData     string `json:"secretData"`
	}
	keycloakHash struct {
		Algorithm  string              `json:"algorithm"`
		Iterations int                 `json:"hashIterations"`
		Parameters map[string][]string `json:"additionalParameters"`
	}
)

// standardHash describes the product's hash in Keycloak's terms.
func standardHash() keycloakHash {
	cost := session.Standard
	return keycloakHash{Algorithm: "argon2", Iterations: int(cost.Passes), Parameters: map[string][]string{
		"type": {"id"}, "version": {"1.3"}, "hashLength": {strconv.Itoa(hashBytes)}, "memory": {fmt.Sprint(cost.MemoryKiB)}, "parallelism": {fmt.Sprint(cost.Lanes)},
	}}
}

func keycloakName(n int) string { return fmt.Sprint("customer", n) }

// realm has users who share one hash, like the demo customers. It is made here, so that a successful sign-in proves
// that Keycloak computes the same.
func (k *keycloak) realm() keycloakRealm {
	cost, salt := session.Standard, []byte(rand.Text()[:16])
	described, _ := json.Marshal(standardHash())
	secret, _ := json.Marshal(map[string][]byte{"salt": salt, "value": argon2.IDKey([]byte(k.password), salt, cost.Passes, cost.MemoryKiB, cost.Lanes, hashBytes)})
	realm := keycloakRealm{Realm: "bank", Enabled: true, Clients: []keycloakClient{{"shop", true, []string{keycloakReturn}}}}
	for n := range k.users {
		name := keycloakName(n)
		realm.Users = append(realm.Users, keycloakUser{name, name, name + "@bank.example", "Demo", "Customer", true, []keycloakCredential{{"password", string(described), string(secret)}}})
	}
	return realm
}

// checkHash reads a user's hash back. Keycloak replaces it at a sign-in if its own settings differ.
func (k *keycloak) checkHash(ctx context.Context) error {
	var stored []keycloakCredential
	if err := k.admin(ctx, http.MethodGet, "/bank/users/"+keycloakName(0)+"/credentials", nil, &stored); err != nil {
		return fmt.Errorf("benchmark: asking Keycloak for a hash: %w", err)
	}
	var got keycloakHash
	if len(stored) != 1 || json.Unmarshal([]byte(stored[0].CredentialData), &got) != nil || fmt.Sprint(got) != fmt.Sprint(standardHash()) {
		return fmt.Errorf("benchmark: Keycloak has changed the hash to %v from %v, so it did other work; use the version that bench/install-peers installs", got, standardHash())
	}
	return nil
}

const formType = "application/x-www-form-urlencoded"

func (k *keycloak) send(ctx context.Context, method, address string, header http.Header, body []byte) (*http.Response, []byte, error) {
	req, err := http.NewRequestWithContext(ctx, method, address, bytes.NewReader(body))
	if err != nil {
		return nil, nil, err
	}
	req.Header = header
	resp, err := k.client.Do(req)
	if err != nil {
		return nil, nil, err
	}
	defer resp.Body.Close()
	answer, err := io.ReadAll(io.LimitReader(resp.Body, keycloakAnswerMax))
	return resp, answer, err
}

// admin makes a request below /admin/realms, with a new token: one lasts a minute.
func (k *keycloak) admin(ctx context.Context, method, path string, body, into any) error {
	form := url.Values{"grant_type": {"password"}, "client_id": {"admin-cli"}, "username": {"admin"}, "password": {k.password}}
	_, answer, err := k.send(ctx, http.MethodPost, k.base+"/realms/master/protocol/openid-connect/token", http.Header{"Content-Type": {formType}}, []byte(form.Encode()))
	if err != nil {
		return err
	}
	var token struct {
		Access string `json:"access_token"`
	}
	if json.Unmarshal(answer, &token) != nil || token.Access == "" {
		return fmt.Errorf("the administrator gets no token: %.200s", answer)
	}
	var text []byte
	if body != nil {
		if text, err = json.Marshal(body); err != nil {
			return err
		}
	}
	resp, answer, err := k.send(ctx, method, k.base+"/admin/realms"+path, http.Header{"Content-Type": {"application/json"}, "Authorization": {"Bearer " + token.Access}}, text)
	switch {
	case err != nil:
		return err
	case resp.StatusCode/100 != 2:
		return fmt.Errorf("%s /admin/realms%s is answered with %d: %.200s", method, path, resp.StatusCode, answer)
	case into != nil:
		return json.Unmarshal(answer, into)
	}
	return nil
}

var keycloakForm = regexp.MustCompile(`<form id="kc-form-login"[^>]* action="http://[^/"]+(/[^"]+)"`)

// signIn is a browser without cookies in the authorization code flow, until it is sent back with a code.
func (k *keycloak) signIn(ctx context.Context, n int64) load.Verdict {
	failed := func(reason string) load.Verdict { return load.Verdict{Outcome: load.Failed, Reason: reason} }
	query := url.Values{"client_id": {"shop"}, "response_type": {"code"}, "scope": {"openid"}, "redirect_uri": {keycloakReturn}}
	resp, page, err := k.send(ctx, http.MethodGet, k.base+"/realms/bank/protocol/openid-connect/auth?"+query.Encode(), http.Header{}, nil)
	if err != nil {
		return failed(load.Reason(err))
	}
	action := keycloakForm.FindSubmatch(page)
	if action == nil {
		return failed(fmt.Sprint("no sign-in form, status ", resp.StatusCode))
	}
	var cookies []string
	for _, c := range resp.Cookies() {
		cookies = append(cookies, c.Name+"="+c.Value)
	}
	form := url.Values{"username": {keycloakName(int(n % int64(k.users)))}, "password": {k.password}}
	resp, _, err = k.send(ctx, http.MethodPost, k.base+html.UnescapeString(string(action[1])), http.Header{"Content-Type": {formType}, "Cookie": {strings.Join(cookies, "; ")}}, []byte(form.Encode()))
	if err != nil {
		return failed(load.Reason(err))
	}
	if to := resp.Header.Get("Location"); !strings.HasPrefix(to, keycloakReturn) || !strings.Contains(to, "&code=") {
		return failed(fmt.Sprint("not signed in, status ", resp.StatusCode))
	}
	return load.Verdict{}
}
