//go:build browser

package browser

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// plans stores a plan from a file as Notepad saves it, and activates and ends one in the console.
func (c *consoleLab) plans(t *testing.T) {
	file := filepath.Join(t.TempDir(), "night.yaml")
	text := strings.NewReplacer("spare-core", "night", "The core", "<b>夜间</b>", "\n", "\r\n").Replace(c.netbank(t, "plan", "show", "spare-core"))
	if err := os.WriteFile(file, []byte("\ufeff"+text+"workers: 3\r\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	c.netbank(t, "plan", "put", file, "--reason", "agreed", "--yes")
	c.netbank(t, "plan", "activate", "maintenance", "--at", time.Now().Add(72*time.Hour).Format(time.RFC3339), "--for", "90m", "--reason", "核心系统升级", "--yes")

	o := c.operator(t, "en", true)
	o.goTo("/plans")
	o.reads("<b>夜间</b> is at its limit")
	o.click("#plan-night a.button")
	o.sees("#action")
	o.inspect("plans-form")
	o.previews()
	o.confirms("activate-plan", "Balance inquiries open closed", "the core is slow")
	if said := c.netbank(t, "plan", "list"); !strings.Contains(said, "night        active") || !strings.Contains(said, "maintenance  scheduled") {
		t.Errorf("netbank plan list:\n%s", said)
	}
	c.inspect(t, "plans", "/plans")

	o.goTo("/plans")
	o.click(`#activations tbody tr:first-child a`)
	o.confirms("end-plan", "night active ended", "it is over")
	c.netbank(t, "plan", "deactivate", "maintenance", "--reason", "postponed", "--yes")
	o.goTo("/plans")
	o.reads("No plan is active or scheduled.")
}
