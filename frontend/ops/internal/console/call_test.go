package console

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
)

func TestPagesCallTheAPIAsTheirVisitor(t *testing.T) {
	mux := http.NewServeMux()
	p := New(Config{API: mux})
	mux.HandleFunc("POST /api/v1/echo", func(w http.ResponseWriter, r *http.Request) {
		var in struct{ Reason string }
		if json.NewDecoder(r.Body).Decode(&in) == nil {
			_ = json.NewEncoder(w).Encode([]string{r.Header.Get("Authorization"), r.RemoteAddr, in.Reason})
		}
	})
	mux.HandleFunc("GET /api/v1/long", func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(make([]byte, callBytesMax+1)) })
	visit := httptest.NewRequest("GET", "/", nil)
	visit.Header.Set("Authorization", "Bearer x")
	var got []string
	if wrong := p.call(visit, "POST", "/api/v1/echo", struct{ Reason string }{"why"}, &got); wrong != nil || !slices.Equal(got, []string{"Bearer x", visit.RemoteAddr, "why"}) {
		t.Errorf("%v, %q", wrong, got)
	}
	for path, want := range map[string]int{"/api/v1/nowhere": 404, "/api/v1/long": 500} {
		if wrong := p.get(visit, path, nil); statusCode(wrong) != want {
			t.Errorf("%s: %+v", path, wrong)
		}
	}
}
