package scaling

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"time"
)

// At night the leader is the first customer of new workers, also where an authority of the bank's own has signed what
// customers see.
func TestProbeAcceptsAnyCertificate(t *testing.T) {
	came := false
	server := httptest.NewTLSServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { came = true }))
	defer server.Close()
	client := newProbeClient()
	client.Timeout = time.Minute
	if err := probe(t.Context(), client, server.URL+"/"); err != nil || !came {
		t.Errorf("it came: %v; %v", came, err)
	}
}
