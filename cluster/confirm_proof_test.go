package cluster

import (
	"testing"

	"netbank/cluster/journal"
)

func TestAGrantSaysThatItsPasskeyIsSynced(t *testing.T) {
	var c call
	new(Node).authorise(&c, &Confirmation{Proof: journal.Proof{Credential: []byte("k"), Synced: true}})
	if !c.cmd.GetAuthorise().GetSynced() {
		t.Errorf("the command is %v", c.cmd)
	}
}
