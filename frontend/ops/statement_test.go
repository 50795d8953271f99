package ops

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"netbank/cluster"
	"netbank/frontend/internal/statement/statementtest"
)

func statementPort(t *testing.T, b *statementtest.Bank) http.Handler {
	return changedPort(t, io.Discard, nil, nil, func(c *Config) { c.Statements = b })
}

func checkStatementContract(c *contract) {
	const path = "/api/v1/statements/{date}"
	b := statementtest.New(c.t)
	b.Pay(1, 1_00, "CNY", "of-one")
	b.Pay(2, 2_00, "CNY", "of-two")
	h := statementPort(c.t, b)
	for query, lines := range map[string]int{"": 2, "?partner=2": 1, "?format=csv": 2, "?format=camt.053&partner=1": 1} {
		if said := c.check(h, "GET", path, query, "", 200); strings.Count(said, "of-") != lines {
			c.t.Errorf("%s: %s", query, said)
		}
	}
	for query, status := range map[string]int{"?format=pdf": 400, "?partner=shop": 400, "?partner=": 400, "?partner=0": 404, "?partner=99": 404} {
		c.check(h, "GET", path, query, "", status)
	}
	for query, status := range map[string]int{"partner=1&currency=CNY": 200, "partner=1": 400, "currency=CNY": 400, "partner=1&currency=RMB": 400} {
		c.check(h, "GET", path, "?format=camt.053-booked&"+query, "", status)
	}
	c.check(h, "GET", path, "", "", 401, "Authorization", "Bearer x")
	c.check(h, "GET", path, "", "", 403, "Sec-Fetch-Site", "cross-site")
	c.check(newPort(c.t, &fakeBank{}), "GET", path, "", "", 503)
	if b.Pass(200); !strings.Contains(c.check(h, "GET", path, "", "", 404), `"remedy":"ask for 2027-01-30 or later"`) {
		c.t.Error("a day that is no longer kept has no remedy")
	}
}

func TestStatement_ThatBreaksOffCutsTheConnection(t *testing.T) {
	b := statementtest.New(t)
	for range 300 {
		b.Pay(1, 1_00, "CNY", "")
	}
	b.Err, b.Pages = cluster.ErrUnavailable, 1
	server := httptest.NewServer(statementPort(t, b))
	defer server.Close()
	r, _ := http.NewRequest("GET", server.URL+"/api/v1/statements/"+statementtest.Date, nil)
	r.Header.Set("Authorization", "Bearer "+token)
	answer, err := server.Client().Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	if _, err := io.ReadAll(answer.Body); answer.StatusCode != 200 || !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Errorf("%d, %v", answer.StatusCode, err)
	}
}
