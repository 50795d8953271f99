package journal

import (
	"google.golang.org/protobuf/proto"

	"netbank/cluster/journal/command"
)

// The versions of a batch (Batch.version) that this node knows. Proposers write the lowest version that suffices, so
// that nodes that run an earlier version can continue for as long as possible.
const (
	Version           = 1
	VersionTOTP       = 2  // Authorise.totp_max_minor takes effect
	VersionPassword   = 3  // SignIn.checked and FactorPassed.factor take effect
	VersionRestored   = 4  // CancelPayment.restored takes effect
	VersionBlock      = 5  // BlockCustomer is known
	VersionCustomers  = 6  // PutCustomer adds customers up to Limits.Customers instead of Limits.CustomersV5
	VersionCodes      = 7  // SendCode leaves the codes for other payments and changes valid
	VersionGuesses    = 8  // Attempt tells guesses at codes by message from others
	VersionSentTo     = 9  // Authorise.sent_to and Proof.sent_to take effect
	VersionReseal     = 10 // Reseal is known
	VersionTokens     = 11 // BumpEpoch ends all join tokens
	VersionSubject    = 12 // Attempt.subject and FactorPassed.subject take effect
	VersionDiffers    = 13 // Settle.differs takes effect
	VersionCores      = 14 // the core's own codes, rechecks, reconciliation, Resolve, PutCustomer.person, PutKey.per_partner; Prune spares keys in use
	VersionMandates   = 15 // mandates, express debits, refunds, receipts, daily limits, the redirect share
	VersionStatistics = 16 // statistics, contingency plans, campaigns, the core's capacity
	VersionSignIn     = 17 // sign-in by passkey, hashes from other systems, webhook secrets
	VersionQueue      = 18 // Authorise.clicked_ms and RecordCoreProfile.typing_ms take effect
	VersionSecurity   = 19 // activation of mandates, recovery of customers, locks of partners, operators and approvals
	VersionArchive    = 20 // the archive, the hold after a restore, the cursor of notices, marks of disagreements
	VersionRush       = 21 // a waiting confirmation outlives a newer sign-in and a later use of its factor; RecordSeats
	VersionDecisions  = 22 // imports apply what has changed; blocks are a list; outdated requests are dropped; reset codes from support
	VersionRestore    = 23 // drills are marked; a restore ends sessions and moves counters; lost payments are in doubt
	VersionUptime     = 24 // retention counts only the time in which the bank has run
	VersionSafeguards = 25 // approvals of imports hold per record; lost payments count as in doubt
	VersionResend     = 26 // a one-time code is sent again; one that was right does not count against CodesPerHour
	VersionLanes      = 27 // the fair line with its lanes and reserves; the longest wait
	VersionRevisions  = 28 // an approval covers one change; new records can wait; a lock-out voids clicks; limits go by the statements' day; a clean-up is one act
	VersionProvider   = 29 // customers sign in at the bank's identity provider; the policy states its rate
	VersionIdentity   = 30 // a recovery at the provider leaves a block of its own; an id that has changed hands does not move there
	VersionBacklog    = 31 // a confirmed payment can wait in the journal
	VersionSaleDay    = 32 // operators and plans publish a notice to waiting customers; waits in line are counted
	VersionNewest     = VersionSaleDay
)

// VersionOf returns the lowest batch version in which the command takes full effect.
func VersionOf(c *Command) uint32 { return versionsOf(c).batch }

// KindSince returns the lowest VersionNewest from which on all nodes know the command's kind. Older nodes stop when they
// get such a command, whatever the version of its batch.
func KindSince(c *Command) uint32 { return versionsOf(c).known }

// VerdictBeforeUpgrade answers a command whose KindSince is above the cluster's version. Proposers of the commands
// from before VersionMandates expect BadCommand.
func VerdictBeforeUpgrade(c *Command) Verdict {
	if r := rowOf(c); r != nil && r.since >= VersionMandates {
		return NotUpgraded
	}
	return BadCommand
}

// versions is what one command needs during a rolling upgrade.
type versions struct {
	batch uint32 // see VersionOf
	known uint32 // see KindSince
}

var firstVersion = versions{batch: Version, known: Version}

func versionsOf(c *Command) versions {
	if c.GetBody() == nil {
		return firstVersion // every version answers BadCommand
	}
	return rowOf(c).versions(c)
}

// syncedNeeds returns the batch version for a command of any kind that carries the assertion of a passkey.
func syncedNeeds(body proto.Message) uint32 {
	synced := false
	switch c := body.(type) {
	case *command.ResetPassword: // with a proof, it needs a later version anyway
		synced = c.GetPasskey().GetSynced()
	case interface{ GetSynced() bool }:
		synced = c.GetSynced()
	case interface{ GetProof() *command.Proof }:
		synced = c.GetProof().GetSynced()
	}
	if synced {
		return VersionArchive
	}
	return Version
}

// atLeast raises v to what a kind of command needs that nodes know since the given version. Commands from VersionCores
// on need a batch of their own version; the earlier ones take effect in any batch.
func (v versions) atLeast(since uint32) versions {
	v.known = max(v.known, since)
	if v.known >= VersionCores {
		v.batch = max(v.batch, v.known)
	}
	return v
}

// effectiveFrom is for a field or rule that older batches ignore. The command may be proposed before all nodes are upgraded.
func effectiveFrom(version uint32) versions { return versions{batch: version, known: Version} }

// knownFrom is for a field that must not be ignored. The command is refused until all coordinators are upgraded.
func knownFrom(version uint32) versions { return versions{batch: version, known: version} }

// The functions below are the column "needs" of commandTable. Each tests for its newest version first.

func needsNothing[B proto.Message](B) versions { return firstVersion }

func expressNeeds(c *command.Express) versions {
	if c.GetDenied() || c.GetExpiresMs() != 0 {
		return knownFrom(VersionArchive)
	}
	if c.GetRefund() {
		return effectiveFrom(VersionArchive)
	}
	return firstVersion
}

func reconciledNeeds(c *command.Reconciled) versions {
	if c.GetCoverage() != nil {
		return effectiveFrom(VersionArchive)
	}
	return firstVersion
}

func differencesNeed(c *command.ListDifferences) versions {
	if c.GetKeysOnly() {
		return effectiveFrom(VersionRestore).atLeast(VersionArchive)
	}
	for _, d := range c.GetDifferences() {
		switch d.GetSaid() {
		case SaidRefunded, SaidOtherRefund, SaidRefundedTwice, SaidRefundDebited:
			return effectiveFrom(VersionRestore).atLeast(VersionMandates)
		}
	}
	return effectiveFrom(VersionRestore)
}

func cancelNeeds(c *command.CancelPayment) versions {
	if c.GetRestored() {
		return effectiveFrom(VersionRestore)
	}
	return firstVersion
}

func authoriseNeeds(c *command.Authorise) versions {
	v := firstVersion
	switch {
	case c.GetClickedMs() != 0:
		v = effectiveFrom(VersionQueue)
	case len(c.GetSentTo()) > 0:
		v = effectiveFrom(VersionSentTo)
	case c.GetTotpMaxMinor() != 0:
		v = effectiveFrom(VersionTOTP)
	}
	if len(c.GetCredential()) > credentialBytesV16 {
		return v.atLeast(VersionSignIn)
	}
	return v
}

func startStatisticsNeeds(c *command.StartStatistics) versions {
	if c.GetStatements() {
		return effectiveFrom(VersionArchive)
	}
	return firstVersion
}

func coreProfileNeeds(c *command.RecordCoreProfile) versions {
	if c.GetTypingMs() != 0 {
		return effectiveFrom(VersionQueue)
	}
	return firstVersion
}

func settleNeeds(c *command.Settle) versions {
	switch {
	case c.GetHostReference() != "", c.GetLate():
		return effectiveFrom(VersionArchive)
	case c.GetCoreCode() != "":
		return effectiveFrom(VersionCores)
	case c.GetDiffers():
		return effectiveFrom(VersionDiffers)
	}
	return firstVersion
}

func reversedNeeds(c *command.Reversed) versions {
	if c.GetCoreCode() != "" || c.GetRecheckMs() != 0 {
		return effectiveFrom(VersionCores)
	}
	return firstVersion
}

func contradictionNeeds(c *command.Contradiction) versions {
	if c.GetOutcome() == command.Outcome_OUTCOME_REVERSED {
		return knownFrom(VersionCores)
	}
	return effectiveFrom(VersionCores)
}

func closeContradictionsNeeds(c *command.CloseContradictions) versions {
	if len(c.GetRefundOf()) > 0 || c.GetStateStands() {
		return knownFrom(VersionArchive)
	}
	if c.GetReference() != "" {
		return knownFrom(VersionCores)
	}
	return effectiveFrom(VersionArchive)
}

func resolveLostNeeds(c *command.ResolveLost) versions {
	if c.GetUnbookedUntilMs() != 0 {
		return knownFrom(VersionBacklog)
	}
	return firstVersion
}

func createNeeds(c *command.CreatePayment) versions {
	if c.GetBookByMs() != 0 {
		return effectiveFrom(VersionBacklog)
	}
	if len(c.GetCanonicalHash()) > 0 {
		return effectiveFrom(VersionSafeguards)
	}
	if c.GetDebtorIban() {
		return effectiveFrom(VersionSignIn)
	}
	return firstVersion
}

func createMandateNeeds(c *command.CreateMandate) versions {
	if c.GetActivation() {
		return createNeeds(c.GetRequest()).atLeast(VersionSecurity)
	}
	return createNeeds(c.GetRequest())
}

func consentNeeds(c *command.ConsentMandate) versions {
	if len(c.GetCodeDigest()) > 0 {
		return effectiveFrom(VersionSecurity)
	}
	return firstVersion
}

func resealNeeds(c *command.Reseal) versions {
	if c.GetSecret() == command.Secret_SECRET_WEBHOOK {
		return knownFrom(VersionSignIn)
	}
	return firstVersion
}

func putCustomerNeeds(c *command.PutCustomer) versions {
	v := putCustomerFieldsNeed(c)
	switch {
	case c.GetSignIn() == command.SignInWay_SIGN_IN_WAY_PROVIDER:
		return effectiveFrom(VersionIdentity).atLeast(VersionProvider)
	case c.GetLine().GetPartial():
		return effectiveFrom(VersionRevisions).atLeast(VersionSafeguards)
	case c.GetLine() != nil: // earlier batches apply the line by their own rules
		v.batch = VersionRevisions
	case c != nil && c.Unchanged != nil:
		v.batch = VersionDecisions
	}
	return v
}

func allowWideningNeeds(c *command.AllowWidening) versions {
	if c.GetListed() {
		return knownFrom(VersionSafeguards)
	}
	return firstVersion
}

func listWideningsNeeds(c *command.ListWidenings) versions {
	if len(c.GetChanges()) > 0 {
		return effectiveFrom(VersionRevisions)
	}
	return firstVersion
}

func putCustomerFieldsNeed(c *command.PutCustomer) versions {
	if c.GetOldHash() { // earlier versions cannot check it
		return knownFrom(VersionSignIn)
	}
	for _, a := range c.GetAccounts() {
		if a.GetIban() != "" {
			return knownFrom(VersionSignIn)
		}
	}
	switch c.GetPerson() {
	case command.Person_PERSON_UNSPECIFIED:
		return effectiveFrom(VersionCustomers)
	case command.Person_PERSON_OTHER: // ignoring it would hand over the first person's passkeys
		return knownFrom(VersionCores)
	}
	return effectiveFrom(VersionCores)
}

func attemptNeeds(c *command.Attempt) versions {
	switch {
	case len(c.GetSubject()) > 0: // so that the first payment after an upgrade brings about beginResetGuards
		return effectiveFrom(VersionDecisions)
	case c.GetFactor() == command.Factor_FACTOR_MESSAGE:
		return effectiveFrom(VersionGuesses)
	}
	return firstVersion
}

func resetNeeds(c *command.ResetPassword) versions {
	if c.GetSendCode() != 0 {
		return effectiveFrom(VersionResend).atLeast(VersionDecisions)
	}
	if c.GetAttempt() != command.Factor_FACTOR_UNSPECIFIED || c.GetProof() != nil {
		return knownFrom(VersionDecisions)
	}
	return firstVersion
}

func signInNeeds(c *command.SignIn) versions {
	if len(c.GetChecked()) > 0 {
		return effectiveFrom(VersionPassword)
	}
	return firstVersion
}

func passkeySignInNeeds(c *command.SignInByPasskey) versions {
	if len(c.GetSubject()) > 0 {
		return effectiveFrom(VersionRush)
	}
	return firstVersion
}

func freezeNeeds(c *command.Freeze) versions {
	if c.GetByProvider() {
		return knownFrom(VersionProvider)
	}
	return firstVersion
}

func endSessionNeeds(*command.EndSession) versions { return effectiveFrom(VersionSignIn) }

func factorPassedNeeds(c *command.FactorPassed) versions {
	switch {
	case len(c.GetSubject()) > 0:
		return effectiveFrom(VersionSubject)
	case c.GetFactor() != command.Factor_FACTOR_UNSPECIFIED:
		return effectiveFrom(VersionPassword)
	}
	return firstVersion
}

func proofNeeds[B interface{ GetProof() *command.Proof }](c B) versions {
	switch {
	case len(c.GetProof().GetCredential()) > credentialBytesV16:
		return knownFrom(VersionSignIn)
	case len(c.GetProof().GetSentTo()) > 0:
		return effectiveFrom(VersionSentTo)
	}
	return firstVersion
}

func putPasskeyNeeds(c *command.PutPasskey) versions {
	if isLargePasskey(c) {
		return knownFrom(VersionSignIn)
	}
	return proofNeeds(c)
}

func dropPasskeyNeeds(c *command.DropPasskey) versions {
	if len(c.GetCredential()) > credentialBytesV16 {
		return knownFrom(VersionSignIn)
	}
	return proofNeeds(c)
}

func sendCodeNeeds(*command.SendCode) versions { return effectiveFrom(VersionResend) }

func putKeyNeeds(c *command.PutKey) versions {
	if c.GetPerPartner() {
		return effectiveFrom(VersionCores)
	}
	return firstVersion
}

func approvalNeeds[B proto.Message](B) versions { return effectiveFrom(VersionSecurity) }

// requestNeeds is for the commands that may become a request.
func requestNeeds[B proto.Message](B) versions { return effectiveFrom(VersionDecisions) }

func removeCustomerNeeds(c *command.RemoveCustomer) versions {
	if isRehearsalID(c.GetCustomer()) {
		return effectiveFrom(VersionRevisions)
	}
	return requestNeeds(c)
}

func removeOperatorNeeds(*command.RemoveOperator) versions { return effectiveFrom(VersionRevisions) }

func approvalRuleNeeds(c *command.SetApprovalRule) versions {
	if c.GetNewRecords() {
		return knownFrom(VersionRevisions)
	}
	if c.GetImports() {
		return knownFrom(VersionDecisions)
	}
	return effectiveFrom(VersionDecisions)
}

// decideRequestNeeds covers whatever the stored command needs.
func decideRequestNeeds(c *command.DecideRequest) versions {
	if c.GetWithdraw() {
		return knownFrom(VersionRevisions)
	}
	if c.GetNumber() >= derivedNumbers {
		return knownFrom(VersionDecisions)
	}
	return effectiveFrom(VersionNewest)
}

func moveLineNeeds(c *command.MoveLine) versions {
	if c != nil && (c.Fair != nil || len(c.Lanes) > 0) {
		return knownFrom(VersionLanes)
	}
	return firstVersion
}

func putPlanNeeds(c *command.PutPlan) versions {
	if c.GetPlan().GetNotice() != nil {
		return knownFrom(VersionSaleDay)
	}
	if c.GetPlan().GetLineWaitMaxMs() != 0 {
		return knownFrom(VersionLanes)
	}
	return firstVersion
}

func activatePlanNeeds(c *command.ActivatePlan) versions {
	if c.GetPlan().GetNotice() != nil {
		return knownFrom(VersionSaleDay)
	}
	if c.GetPlan().GetLineWaitMaxMs() != 0 {
		return knownFrom(VersionLanes)
	}
	return requestNeeds(c)
}

func putPolicyNeeds(c *command.PutPolicy) versions {
	switch {
	case c != nil && c.ProviderRate != nil:
		return knownFrom(VersionProvider)
	case c != nil && c.LineWaitMaxMs != nil:
		return knownFrom(VersionLanes)
	case c.GetRaisesSeats():
		return knownFrom(VersionSafeguards)
	case c != nil && c.CoreCapacity != nil:
		return knownFrom(VersionStatistics)
	case c.GetRedirectShare() != 0:
		return knownFrom(VersionMandates)
	}
	return firstVersion
}

func putPartnerNeeds(c *command.PutPartner) versions {
	if c.GetLine().GetPartial() {
		return effectiveFrom(VersionRevisions).atLeast(VersionSafeguards)
	}
	v := firstVersion
	if c.GetLine() != nil {
		v = effectiveFrom(VersionRevisions)
	} else if len(c.GetFingerprints()) == 0 {
		v = effectiveFrom(VersionSecurity)
	}
	switch {
	case c.GetWebhookEvents() == command.WebhookEvents_WEBHOOK_EVENTS_FINAL || c.GetSymmetricWebhooks():
		return v.atLeast(VersionArchive)
	case c.GetRequireActivation():
		return v.atLeast(VersionSecurity)
	case len(c.GetWebhookSecretSealed()) > 0:
		return v.atLeast(VersionSignIn)
	case len(c.GetDebitMax()) > 0 || c.GetDebitsPerSecond() != 0:
		return v.atLeast(VersionMandates)
	}
	return v
}

// grantNeeds is for the commands that compute the grants of a campaign.
func grantNeeds[B proto.Message](B) versions { return effectiveFrom(VersionArchive) }

func campaignNeeds(c *command.NoticeCampaign) versions {
	if len(c.GetCanonicalHash()) > 0 {
		return effectiveFrom(VersionSafeguards)
	}
	return grantNeeds(c)
}

func referenceRangeNeeds(c *command.RaiseReferenceRange) versions {
	if c.GetDrill() {
		return knownFrom(VersionRestore)
	}
	return firstVersion
}

func expireMandatesNeeds(*command.ExpireMandates) versions { return effectiveFrom(VersionUptime) }

func pruneNeeds(c *command.Prune) versions {
	if c.GetUpToMs() != 0 {
		return effectiveFrom(VersionUptime)
	}
	if c.GetByRetention() {
		return effectiveFrom(VersionRestore)
	}
	return effectiveFrom(VersionCores)
}

func bumpEpochNeeds(c *command.BumpEpoch) versions {
	if c.GetRestoredAtMs() != 0 {
		return effectiveFrom(VersionRestore)
	}
	if c.GetRestored() {
		return effectiveFrom(VersionCores)
	}
	return effectiveFrom(VersionTokens)
}
