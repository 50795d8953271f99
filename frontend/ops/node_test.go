package ops

import (
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/internal/banktest/nodetest"
)

func TestNode_StandsForEveryReader_AndAWorkerSaysThatItHasNoJournal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		coordinator, quiet := nodetest.Open(t), slog.New(slog.DiscardHandler)
		coordinator.Must(&journal.Command{Body: &command.Command_BumpEpoch{BumpEpoch: &command.BumpEpoch{Restored: true}}})
		worker := coordinator.OpenWorker().Node
		f := func(c Config, path string, status int, want string) {
			t.Helper()
			c.Logger, c.Tokens = quiet, func() Tokens { return Tokens{Operator: token} }
			h, err := New(c)
			if err != nil {
				t.Fatal(err)
			}
			if w := send(h, "GET", "/api/v1/"+path, token, ""); w.Code != status || !strings.Contains(w.Body.String(), want) {
				t.Errorf("%s: %d %s, want %d with %s", path, w.Code, w.Body, status, want)
			}
		}
		for path, want := range map[string]string{"hold": `"held":true`, "limits": "tiers", "retention": "storedMax", "denials": "[]", "operators": "[]"} {
			f(Config{Node: coordinator.Node}, path, 200, want)
			f(Config{Node: worker}, path, 404, "no-journal")
		}
		f(Config{Node: coordinator.Node, Denials: worker}, "denials", 404, "no-journal") // a field that is set comes first
		if err := (&port{Config: Config{Bank: worker}}).view(nil); err == nil {
			t.Error("a handler reads a worker's journal")
		}
	})
}
