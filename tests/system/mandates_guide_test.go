//go:build system

package system

import (
	"encoding/json"
	"maps"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"netbank/bench/flow"
)

// Whoever types in the commands of docs/mandates.md gets the answers that it shows, and the webhooks that it names.
func TestTheExamplesOfTheGuideToMandatesRun(t *testing.T) {
	t.Parallel()
	tool(t, "curl")
	r := newDemo(t, 2, "Start here, at the shop")
	guide := strings.NewReplacer("127.0.0.1:8443", r.Dev.PartnerAddr, "127.0.0.1:8081", r.Dev.ShopAddr, "127.0.0.1:8082", r.Dev.NotifyAddr).
		Replace(read(t, "../../docs/mandates.md"))
	examples := regexp.MustCompile("(?s)```sh\n(.*?)```\n(?:```json\n(.*?)```)?").FindAllStringSubmatch(guide, -1)
	if len(examples) < 7 {
		t.Fatalf("only %d examples were found", len(examples))
	}
	quarter := time.Now().Truncate(15 * time.Minute) // in every zone, midnight begins one
	var mandate, code string
	for _, example := range examples[1:] {
		cmd := exec.Command("sh", "-ec", examples[0][1]+example[1])
		cmd.Dir, cmd.Env = r.Dev.DataDir, append(os.Environ(), "MANDATE="+mandate, "CODE="+code, "no_proxy=*")
		out, err := cmd.CombinedOutput()
		var answer struct {
			MandateID string
			Links     struct{ ScaRedirect struct{ Href string } } `json:"_links"`
		}
		if err != nil || json.Unmarshal(out, &answer) != nil || !looksLike(out, json.RawMessage(example[2])) {
			if time.Since(quarter) >= 15*time.Minute {
				t.Skipf("midnight may have renewed the daily limit: %s", out)
			}
			t.Fatalf("%s%v\ngot  %s\nwant %s", example[1], err, out, example[2])
		}
		if mandate == "" {
			mandate = answer.MandateID
			code = r.consentByMessage(answer.Links.ScaRedirect.Href)
		}
	}
	want := []string{"mandate.authorised AUTH " + mandate, "mandate.revoked CANC " + mandate}
	r.Await("the webhooks of the mandate", func() bool {
		var got []string
		for event := range r.mandateEvents.Range {
			got = append(got, event.(string))
		}
		slices.Sort(got)
		return slices.Equal(got, want)
	}, r.Node)
}

// consentByMessage returns the activation code.
func (r *rig) consentByMessage(link string) string {
	r.T.Helper()
	c, err := r.Site.NewCustomer(r.Demo.Customers[0])
	if err == nil {
		c.Inbox, err = flow.DemoInbox(r.Demo)
	}
	must(r.T, err)
	if told, err := c.Consent(link); err != nil || told != flow.ToldSettled {
		r.T.Fatalf("the consent ended with %q at %s: %v", told, c.Last, err)
	}
	return c.ActivationCode
}

// looksLike compares two JSON values. In shown, "…" stands for any value, and at the end of a string for any rest.
func looksLike(got, shown json.RawMessage) bool {
	var objects [2]map[string]json.RawMessage
	if json.Unmarshal(got, &objects[0]) == nil && json.Unmarshal(shown, &objects[1]) == nil {
		return maps.EqualFunc(objects[0], objects[1], looksLike)
	}
	var arrays [2][]json.RawMessage
	if json.Unmarshal(got, &arrays[0]) == nil && json.Unmarshal(shown, &arrays[1]) == nil {
		return slices.EqualFunc(arrays[0], arrays[1], looksLike)
	}
	start, open := strings.CutSuffix(string(shown), `…"`)
	return string(got) == string(shown) || open && (start == `"` || strings.HasPrefix(string(got), start))
}
