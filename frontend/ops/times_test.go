package ops

import (
	"strings"
	"testing"
	"time"

	"netbank/internal/timetext"
)

func TestTimesThatProgramsReadKeepTheirForm(t *testing.T) {
	at := time.Date(2026, 11, 11, 2, 0, 0, 0, time.UTC)
	if got := stamp(at); got != "2026-11-11 02:00:00 UTC" || !timetext.Parse(got, time.FixedZone("", 3600)).Equal(at) {
		t.Errorf("in the audit log: %s", got)
	}
	if got := LocalTime(at.UnixMilli()); !strings.HasPrefix(got, at.Local().Format(time.DateTime+" ")) {
		t.Errorf("LocalTime: %s", got)
	}
}
