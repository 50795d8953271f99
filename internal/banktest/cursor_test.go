package banktest

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"netbank/bench/flow"
)

func TestACursorThatTheJournalNeverHadIsAnError(t *testing.T) {
	archive := t.TempDir()
	Run(t, func(b *Bank) {
		b.Pay(b.Customer(0), "1", flow.ToldSettled)
		time.Sleep(3 * time.Second)
		fromArchive := func(code int, cursor string) string {
			return b.Command(code, "events", "--after", cursor, "--from", archive, "--kek-file", b.Demo.Path("kek"))
		}
		var last string
		for _, found := range regexp.MustCompile(`"cursor":"(.*?)"`).FindAllStringSubmatch(b.Operate(0, []string{"events"}), -1) {
			last = found[1]
			if b.Operate(0, []string{"events", "--after", last}) != fromArchive(0, last) {
				b.T.Errorf("node and archive differ after %s", last)
			}
		}
		for _, cursor := range []string{"0-90000-1", "0-90000-0", "1790000000000-2-1", last + "0"} {
			b.Operate(64, []string{"events", "--after", cursor}, "never had the cursor "+cursor)
			b.Operate(64, []string{"events", "--after", cursor, "--follow"})
			if said := fromArchive(1, cursor); strings.Contains(said, `"cursor"`) {
				b.T.Error(said)
			}
		}
	}, "--archive", archive)
}
