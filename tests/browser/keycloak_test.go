//go:build browser

package browser

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"netbank/bench/ports"
	"netbank/internal/lab/harness"
	"netbank/tests/long"
	"netbank/tests/programs"
)

// keycloakStartLimit is long, because Keycloak needs minutes on a busy machine.
const keycloakStartLimit = 10 * time.Minute

// keycloak is a running Keycloak.
type keycloak struct {
	url      string
	bin      string // folder with kcadm.sh
	home     string // in which kcadm.sh keeps its sign-in
	password string // of the administrator and of all users
}

// TestKeycloak sets Keycloak and the bank up with the manual's commands and settings. It runs alone, because Keycloak would starve other tests.
func TestKeycloak(t *testing.T) {
	long.Only(t)
	k := startKeycloak(t)
	bank := initBank(t)
	addresses := strings.NewReplacer("https://pay.bank.example", bank.Customer.URL, "https://login.bank.example", k.url)
	k.createRealm(t)
	k.shell(t, bank.besideConfig("."), addresses.Replace(keycloakManual(t, "sh")))
	bank.configure(addresses.Replace(keycloakManual(t, "yaml")))

	t.Run("ConfigCheckPassesAndNamesMistakes", func(t *testing.T) { checksKeycloakSettings(t, bank, k.url+"/realms/bank") })
	t.Run("AUserCannotEditTheAttribute", k.triesToEditTheAttribute)

	bank.start()
	bank.awaitProvider()
	browser := startBrowser(t)
	anna, ben := bank.Customers[7-1], bank.Customers[8-1]
	t.Run("ACustomerPays_AndASecondPersonInTheSameBrowser", func(t *testing.T) {
		v := bank.visit(t, browser, "en")
		v.who = anna
		id, link := bank.simplePay(t)
		v.open(link)
		k.signIn(v, "anna")
		v.finishesPayment(id)
		v.open(v.host() + "/security")
		v.click(`a[href^="` + k.url + `"]`)
		v.reads("My password")
		v.signsOut()

		v.who = ben
		id, link = bank.simplePay(t)
		v.open(link)
		v.click("#provider")
		v.sees("#kc-attempted-username") // Keycloak still has anna, and asks for her password again
		v.back()
		v.click(`.hint a[href^="` + k.url + `"]`)
		v.click("#kc-logout")
		v.arrivesAt(v.host() + "/pay/" + id)
		k.signIn(v, "ben")
		v.finishesPayment(id) // with ben's authenticator
	})
	t.Run("BackAfterAMistypedPasswordKeepsTheSession", func(t *testing.T) {
		v := bank.visit(t, browser, "en")
		id, link := bank.simplePay(t)
		v.open(link)
		v.click("#provider")
		v.fill("#username", "anna")
		v.fill("#password", "mistyped")
		v.click("#kc-login")
		v.reads("Invalid username or password")
		v.fill("#password", k.password)
		v.click("#kc-login")
		v.sees(".reserved-text")
		v.back() // Keycloak answers with an error, because she is signed in there
		v.arrivesAt(v.host() + "/pay/" + id + "/session")
		v.open(link)
		v.sees(".reserved-text")
	})
	t.Run("AUserWithoutTheAttributeIsRefused", func(t *testing.T) {
		v := bank.visit(t, browser, "en")
		_, link := bank.simplePay(t)
		v.open(link)
		k.signIn(v, "carl")
		v.reads("We could not sign you in here")
		eventually(t, "the log says why", func() bool { return strings.Contains(bank.log(), "no claim customer_id") })
		v.open(link)
		v.sees("#provider")
	})
}

// keycloakManual returns the block of a language in the manual's section on Keycloak.
func keycloakManual(t *testing.T, language string) string {
	t.Helper()
	_, section, _ := strings.Cut(readFile(t, "../../docs/identity-provider.md"), "# Keycloak\n")
	block := regexp.MustCompile("(?s)```" + language + "\n(.*?)```").FindStringSubmatch(section)
	if block == nil {
		t.Fatalf("docs/identity-provider.md has no section Keycloak with a block of %s", language)
	}
	return block[1]
}

func startKeycloak(t *testing.T) *keycloak {
	t.Helper()
	program := installed(t, "keycloak", "make needs SWEEP=")
	reserved := ports.ForTest(t, 1)
	k := &keycloak{url: "http://" + reserved.Addrs[0], bin: filepath.Dir(program), home: t.TempDir(), password: rand.Text()}
	server := programs.Start(t, harness.Command{
		Program: program,
		Args: []string{
			"start", "--optimized", "--cache=local", "--http-enabled=true", "--http-host=127.0.0.1", fmt.Sprint("--http-port=", reserved.First), "--hostname=" + k.url,
		},
		Env: append(os.Environ(), "KC_BOOTSTRAP_ADMIN_USERNAME=admin", "KC_BOOTSTRAP_ADMIN_PASSWORD="+k.password, "JAVA_OPTS_APPEND="+briefJava),
	})
	t.Cleanup(func() { server.Stop(harness.StopLimit) })
	if err := server.Await(t.Context(), k.url+"/realms/master", keycloakStartLimit); err != nil {
		t.Fatal(err)
	}
	return k
}

// briefJava leaves out the optimizing compiler, which does not pay in a short run.
const briefJava = "-XX:TieredStopAtLevel=1"

// shell runs commands in a folder, and returns what they print.
func (k *keycloak) shell(t *testing.T, dir, commands string) string {
	t.Helper()
	shell := exec.CommandContext(t.Context(), "bash", "-euo", "pipefail", "-c", commands)
	shell.Dir = dir
	shell.Env = append(os.Environ(), "PATH="+k.bin+":"+os.Getenv("PATH"), "KC_OPTS=-Duser.home="+k.home+" "+briefJava, "KC_CLI_PASSWORD="+k.password)
	said, err := shell.CombinedOutput()
	if err != nil {
		t.Fatalf("%v:\n%s\n%s", err, commands, said)
	}
	return string(said)
}

// createRealm makes what a bank has before netbank: users, and an app. The manual gives anna her id; ben has his, and carl gets none.
func (k *keycloak) createRealm(t *testing.T) {
	t.Helper()
	user := func(name, attributes string) string {
		return fmt.Sprintf(`{"username": %q, "enabled": true, "email": "%[1]s@bank.example", "firstName": %[1]q, "lastName": "Test",
			"realmRoles": ["default-roles-bank"], "attributes": {%s}, "credentials": [{"type": "password", "value": %q}]}`, name, attributes, k.password)
	}
	writeFile(t, filepath.Join(k.home, "realm.json"), `{"realm": "bank", "enabled": true,
		"clients": [{"clientId": "app", "publicClient": true, "directAccessGrantsEnabled": true}],
		"users": [`+user("anna", "")+","+user("ben", `"customer_id": ["8"]`)+","+user("carl", "")+`]}`)
	k.shell(t, k.home, "kcadm.sh config credentials --server "+k.url+" --realm master --user admin\nkcadm.sh create realms -f realm.json")
}

// signIn follows the link on netbank's sign-in page, and fills in Keycloak's form.
func (k *keycloak) signIn(v *visitor, user string) {
	v.t.Helper()
	v.click("#provider")
	v.sees("#kc-form-login")
	v.fill("#username", user)
	v.fill("#password", k.password)
	v.click("#kc-login")
}

// triesToEditTheAttribute has users save their profiles, by the API of Keycloak's account pages.
func (k *keycloak) triesToEditTheAttribute(t *testing.T) {
	for _, user := range []string{"ben", "carl"} {
		resp, err := http.PostForm(k.url+"/realms/bank/protocol/openid-connect/token",
			url.Values{"grant_type": {"password"}, "client_id": {"app"}, "username": {user}, "password": {k.password}})
		if err != nil {
			t.Fatal(err)
		}
		var token struct {
			Access string `json:"access_token"`
		}
		err = json.NewDecoder(resp.Body).Decode(&token)
		resp.Body.Close()
		if err != nil {
			t.Fatal(err)
		}
		account := harness.Client{URL: k.url + "/realms/bank/account", Token: token.Access, Timeout: stepLimit}
		save := func(attributes string) error {
			profile := fmt.Sprintf(`{"username": %q, "email": "%[1]s@bank.example", "firstName": %[1]q, "lastName": "Renamed", "attributes": {%s}}`, user, attributes)
			return account.Call(t.Context(), http.MethodPost, "", json.RawMessage(profile), nil)
		}
		_ = save("") // the answer 204 is an error to the client; the new name below shows that the call works
		if err := save(`"customer_id": ["7"]`); err == nil || !strings.Contains(err.Error(), "error-user-attribute-read-only") {
			t.Errorf("%s saves an id: %v", user, err)
		}
	}
	got := k.shell(t, k.home, `kcadm.sh get users -r bank | jq -c 'map([.username, .lastName, .attributes.customer_id[0]])'`)
	if want := `[["anna","Test","7"],["ben","Renamed","8"],["carl","Renamed",null]]`; strings.TrimSpace(got) != want {
		t.Errorf("the users are %s; want %s", got, want)
	}
}

func checksKeycloakSettings(t *testing.T, bank *providerBank, issuer string) {
	if said, err := bank.command("config", "check", "--config", bank.config); err != nil || !strings.Contains(said, "the provider answers, and does not refuse the client") {
		t.Errorf("with the manual's settings, the check ends with %v:\n%s", err, said)
	}
	f := func(flag, value, want string) {
		t.Helper()
		if said, err := bank.command("config", "check", "--config", bank.config, flag, value); err == nil || !strings.Contains(said, want) {
			t.Errorf("with %s %s, the check does not fail with %q:\n%s", flag, value, want, said)
		}
	}
	wrong := filepath.Join(t.TempDir(), "wrong.secret")
	writeFile(t, wrong, rand.Text())
	f("--oidc-secret-file", wrong, "refuses netbank's client")
	f("--customer-url", strings.Replace(bank.Customer.URL, "localhost", "127.0.0.1", 1), "register the return address")
	f("--oidc-issuer", issuer+"/", fmt.Sprintf("calls itself %q, but --oidc-issuer is %q", issuer, issuer+"/"))
}
