package commands

import (
	"testing"

	"netbank/frontend/ops"
)

func TestAuditNamesTheLevels(t *testing.T) {
	if got := auditEventText(ops.Act{Verb: "level", From: 0, To: 1}); got != "level normal → reserve" {
		t.Error(got)
	}
	if got := auditEventText(ops.Act{Verb: "workers", From: 0, To: 1}); got != "workers 0 → 1" {
		t.Error(got)
	}
}
