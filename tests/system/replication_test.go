//go:build !race && system

package system

import "testing"

// Replication takes no virtual time, so only processes can show a node that acts on what it knew before.
func TestRacesAgainstReplication(t *testing.T) {
	t.Parallel()
	t.Run("attacker", TestAttacker_GetsNothingAtFiveNodes)
	t.Run("limits", TestBankLimitsAndARangeOfReferences)
	t.Run("operators", TestOperatorsHaveNames)
	t.Run("partners", TestPartners_LocksAndQuotasHold)
	t.Run("recovery", TestRecoveryAndImports)
	t.Run("self-help", TestCustomersHelpThemselves)
}
