package config

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/alecthomas/kong"

	"netbank/cluster/phrase"
	"netbank/internal/health"
)

func TestCoreLimitIsAnAliasOfCoreTimeout(t *testing.T) {
	for _, flag := range []string{"--core-timeout=3s", "--core-limit=3s"} {
		var c CoreConnection
		if _, err := kong.Must(&c).Parse([]string{flag}); err != nil || c.CoreLimit != 3*time.Second {
			t.Errorf("%s: %v, %v", flag, c.CoreLimit, err)
		}
	}
}

// Version 0.7.0 sends its checksum under the name --core-limit.
func TestCoreTimeoutIsComparedUnderItsKey(t *testing.T) {
	got := phrase.Texts(health.Phrases(Drift(new(Config).SettingChecksums(), map[string]uint32{"--core-limit": 1}), health.Node))
	if len(got) != 1 || !strings.Contains(got[0], "another --core-timeout than the leader") {
		t.Errorf("%q", got)
	}
}

func coreFlags(t *testing.T, flags ...string) (*CoreConnection, error) {
	t.Helper()
	c := new(CoreConnection)
	if _, err := kong.Must(c).Parse(flags); err != nil {
		t.Fatal(err)
	}
	return c, c.Check()
}

func TestCoreFlags_NameAStandbyAndCredentials(t *testing.T) {
	f := func(want string, flags ...string) {
		t.Helper()
		c, err := coreFlags(t, flags...)
		got := fmt.Sprint(err)
		for _, one := range c.Each() {
			got += "|" + one.CoreAddress()
		}
		if !strings.Contains(got+"|", want) {
			t.Errorf("%q: %s, want %q", flags, got, want)
		}
	}
	f("<nil>|127.0.0.1:1|[::1]:2|", "--core-addr=127.0.0.1:1, [::1]:2")
	f("<nil>|http://127.0.0.1/a,b|http://127.0.0.1:2|", "--core-url=http://127.0.0.1/a,b, http://127.0.0.1:2")
	f("at most two", "--core-addr=127.0.0.1:1,127.0.0.1:2,127.0.0.1:3")
	f("same address twice", "--core-addr=127.0.0.1:1,127.0.0.1:1")
	f("give --core-url", "--core-api-key-file=key")
	f("must be given together", "--core-url=http://127.0.0.1", "--core-oauth-client-id=bank")
}

func TestCoreSecretsFromFilesReachTheStandbysGateway(t *testing.T) {
	gateway := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		switch _, secret, _ := r.BasicAuth(); {
		case r.URL.Path == "/token" && secret == "s3cret":
			io.WriteString(w, `{"access_token":"token"}`)
		case r.URL.Path == "/standby/v1/health" && r.Header.Get("X-API-Key") == "s3cret" && r.Header.Get("Authorization") == "Bearer token":
			io.WriteString(w, `{"status":"up"}`)
		default:
			w.WriteHeader(http.StatusUnauthorized)
		}
	}))
	defer gateway.Close()
	path := filepath.Join(t.TempDir(), "secret")
	c, err := coreFlags(t, "--core-url="+gateway.URL+"/primary,"+gateway.URL+"/standby", "--core-api-key-file="+path,
		"--core-oauth-url="+gateway.URL+"/token", "--core-oauth-client-id=bank", "--core-oauth-secret-file="+path)
	if err != nil {
		t.Fatal(err)
	}
	var good *CoreCredentials
	for _, text := range []string{"\ufeffs3cret\r\n", "", "s3cret\nmore"} {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		read, err := c.Credentials()
		if err == nil {
			good = read
		}
		if (err == nil) != strings.HasSuffix(text, "\n") || strings.Contains(fmt.Sprint(err), "s3cret") {
			t.Fatalf("%q: %v", text, err)
		}
	}
	core, err := c.Connect(ConnectOptions{Credentials: func() *CoreCredentials { return good }, Calls: 1})
	if err != nil {
		t.Fatal(err)
	}
	defer core.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := core.WaitUp(ctx); err != nil {
		t.Error(err, core.Trouble())
	}
}
