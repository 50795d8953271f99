package kubernetes

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"

	"netbank/internal/kubeapi"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// inMemory is a transport that needs no socket, so that tests can run in virtual time.
type inMemory struct{ http.Handler }

func (m inMemory) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	m.ServeHTTP(w, r)
	return w.Result(), nil
}

func clientOf(t *testing.T, server http.Handler) *kubeapi.Client {
	dir := t.TempDir()
	must(t, os.WriteFile(filepath.Join(dir, "token"), []byte("secret"), 0o600))
	return &kubeapi.Client{Config: kubeapi.Config{Namespace: "bank", Server: "https://api", Dir: dir}, HTTP: &http.Client{Transport: inMemory{server}}}
}
