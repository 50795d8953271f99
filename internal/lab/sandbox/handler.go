package sandbox

import (
	"io"
	"net/http"

	"github.com/swaggest/swgui"
	"github.com/swaggest/swgui/v5emb"

	"netbank/bench/demo"
	"netbank/docs/reference"
)

// Path is where Handler's pages are, on the demo shop's listener.
const Path = "/sandbox/"

// Handler serves the API reference, and the call that confirms as one of a demo bank's customers.
func Handler(d *demo.Demo) (http.Handler, error) {
	people, err := newCustomers(d)
	if err != nil {
		return nil, err
	}
	mux := http.NewServeMux()
	mux.HandleFunc("POST "+Path+"confirm", people.confirm)
	mux.HandleFunc("GET "+Path+"openapi.yaml", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/plain; charset=utf-8") // which a browser shows, instead of saving it
		_, _ = io.WriteString(w, reference.PartnerAPI)
	})
	mux.Handle("GET "+Path, v5emb.NewHandlerWithConfig(swgui.Config{
		Title: "netbank partner API", SwaggerJSON: Path + "openapi.yaml", BasePath: Path,
		SettingsUI: map[string]string{"supportedSubmitMethods": "[]"}, // the browser has no client certificate
	}))
	return mux, nil
}
