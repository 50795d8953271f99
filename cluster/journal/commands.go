package journal

import (
	"reflect"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"netbank/cluster/journal/command"
)

// commandTable has one row for each case of Command.body, and is the only place where a command is registered. The
// columns are those of row. docs/internals/extending.md says how to fill them.
var commandTable = indexByBody(
	// Payments.
	row((*Command).GetCreatePayment, (*Machine).create, Version, createNeeds, ofPayment),
	row((*Command).GetCancelPayment, (*Machine).cancel, Version, cancelNeeds, ofPayment),
	row((*Command).GetDeny, (*Machine).deny, VersionArchive, needsNothing, ofPayment),
	row((*Command).GetAuthorise, (*Machine).authorise, Version, authoriseNeeds, ofPaymentAndCustomer),
	row((*Command).GetNotSent, (*Machine).notSent, Version, needsNothing, ofPayment),
	row((*Command).GetSettle, (*Machine).settle, Version, settleNeeds, ofPayment),
	row((*Command).GetSetBankLimits, (*Machine).setBankLimits, VersionArchive, requestNeeds, noSubject),
	row((*Command).GetExpire, (*Machine).expire, Version, needsNothing, noSubject),

	// The backlog.
	row((*Command).GetAccept, (*Machine).accept, VersionBacklog, needsNothing, ofAcceptance),
	row((*Command).GetBook, (*Machine).grantAccepted, VersionBacklog, needsNothing, ofPayment),
	row((*Command).GetCheckBacklog, (*Machine).checkBacklog, VersionBacklog, needsNothing, noSubject),
	row((*Command).GetReleaseBacklog, (*Machine).releaseBacklog, VersionBacklog, requestNeeds, noSubject),

	// Mandates, their debits, and refunds.
	row((*Command).GetCreateMandate, (*Machine).createMandate, VersionMandates, createMandateNeeds, ofNewMandate),
	row((*Command).GetConsentMandate, (*Machine).consentMandate, VersionMandates, consentNeeds, ofMandateAndCustomer),
	row((*Command).GetActivateMandate, (*Machine).activateMandate, VersionSecurity, needsNothing, noSubject),
	row((*Command).GetAllowImport, (*Machine).allowImport, VersionArchive, needsNothing, noSubject),
	row((*Command).GetImportMandates, (*Machine).importMandates, VersionArchive, importMandatesNeeds, noSubject),
	row((*Command).GetRevokeMandate, (*Machine).revokeMandate, VersionMandates, needsNothing, noSubject),
	row((*Command).GetExpireMandates, (*Machine).expireMandates, VersionMandates, expireMandatesNeeds, noSubject),
	row((*Command).GetExpress, (*Machine).express, VersionMandates, expressNeeds, ofExpress),

	// Payments in doubt, and reconciliation.
	row((*Command).GetMarkInDoubt, (*Machine).markInDoubt, Version, needsNothing, ofPayment),
	row((*Command).GetBeginReversal, (*Machine).beginReversal, Version, needsNothing, ofPayment),
	row((*Command).GetReversed, (*Machine).reversed, Version, reversedNeeds, ofPayment),
	row((*Command).GetRecordAnswer, (*Machine).recordAnswer, VersionCores, needsNothing, ofPayment),
	row((*Command).GetRecheck, (*Machine).recheck, VersionCores, recheckNeeds, noSubject),
	row((*Command).GetResolve, (*Machine).resolve, VersionCores, requestNeeds, ofPayment),
	row((*Command).GetApproveResolution, (*Machine).approveResolution, VersionCores, approvalNeeds, ofPayment),
	row((*Command).GetContradiction, (*Machine).contradiction, Version, contradictionNeeds, ofPayment),
	row((*Command).GetCloseContradictions, (*Machine).closeContradictions, VersionRestored, closeContradictionsNeeds, noSubject),
	row((*Command).GetCloseManyContradictions, (*Machine).closeManyContradictions, VersionArchive, closeManyNeeds, noSubject),
	row((*Command).GetListDifferences, (*Machine).listDifferences, VersionCores, differencesNeed, noSubject),
	row((*Command).GetReconciled, (*Machine).reconciled, VersionCores, reconciledNeeds, noSubject),
	row((*Command).GetReleaseHold, (*Machine).releaseHold, VersionArchive, releaseHoldNeeds, noSubject),
	row((*Command).GetResolveLost, (*Machine).resolveLost, VersionRestore, resolveLostNeeds, noSubject),
	row((*Command).GetEndUnbooked, (*Machine).endUnbooked, VersionBacklog, needsNothing, noSubject),

	// Customers, their sessions and their factors.
	row((*Command).GetPutCustomer, (*Machine).putCustomer, Version, putCustomerNeeds, ofImportedCustomer),
	row((*Command).GetAttempt, (*Machine).attempt, Version, attemptNeeds, ofCustomer),
	row((*Command).GetNoteFailures, (*Machine).noteFailures, VersionArchive, needsNothing, noSubject),
	row((*Command).GetSignIn, (*Machine).signIn, Version, signInNeeds, ofCustomer),
	row((*Command).GetSignInByPasskey, (*Machine).signInByPasskey, VersionSignIn, passkeySignInNeeds, ofCustomer),
	row((*Command).GetSignInByProvider, (*Machine).signInByProvider, VersionProvider, needsNothing, ofCustomer),
	row((*Command).GetEndSession, (*Machine).endSession, Version, endSessionNeeds, ofCustomer),
	row((*Command).GetUnlock, (*Machine).unlock, Version, needsNothing, ofCustomer),
	row((*Command).GetBlockCustomer, (*Machine).blockCustomer, VersionBlock, blockNeeds, ofCustomer),
	row((*Command).GetRecoverCustomer, (*Machine).recoverCustomer, VersionSecurity, recoveryNeeds, ofCustomer),
	row((*Command).GetRemoveCustomer, (*Machine).removeCustomer, VersionArchive, removeCustomerNeeds, ofCustomer),
	row((*Command).GetReadmitCustomer, (*Machine).readmitCustomer, VersionArchive, needsNothing, noSubject),
	row((*Command).GetFactorPassed, (*Machine).factorPassed, Version, factorPassedNeeds, ofCustomer),
	row((*Command).GetChangePassword, (*Machine).changePassword, Version, needsNothing, ofCustomer),
	row((*Command).GetReplacePassword, (*Machine).replacePassword, Version, proofNeeds, ofCustomer),
	row((*Command).GetResetPassword, (*Machine).resetPassword, VersionSecurity, resetNeeds, ofCustomer),
	row((*Command).GetIssueResetCode, (*Machine).issueSupportCode, VersionDecisions, needsNothing, ofCustomer),
	row((*Command).GetUnlockPassword, (*Machine).unlockPassword, VersionDecisions, needsNothing, ofCustomer),
	row((*Command).GetFreeze, (*Machine).freeze, VersionSecurity, freezeNeeds, ofCustomer),
	row((*Command).GetRehashPassword, (*Machine).rehashPassword, VersionSignIn, needsNothing, noSubject),
	row((*Command).GetNoticesSent, (*Machine).noticesSent, VersionArchive, needsNothing, noSubject),
	row((*Command).GetSendCode, (*Machine).sendCode, Version, sendCodeNeeds, ofCustomer),
	row((*Command).GetPutPasskey, (*Machine).putPasskey, Version, putPasskeyNeeds, ofCustomer),
	row((*Command).GetDropPasskey, (*Machine).dropPasskey, Version, dropPasskeyNeeds, ofCustomer),
	row((*Command).GetResetFactors, (*Machine).resetFactors, Version, needsNothing, ofCustomer),
	row((*Command).GetSetDailyLimit, (*Machine).setDailyLimit, VersionMandates, needsNothing, ofCustomer),

	// Partners, keys and housekeeping.
	row((*Command).GetPutPartner, (*Machine).putPartner, Version, putPartnerNeeds, noSubject),
	row((*Command).GetLockPartner, (*Machine).lockPartner, VersionSecurity, lockNeeds, noSubject),
	row((*Command).GetPutKey, (*Machine).putKey, Version, putKeyNeeds, noSubject),
	row((*Command).GetKeepKey, (*Machine).keepKey, VersionArchive, needsNothing, noSubject),
	row((*Command).GetReseal, (*Machine).reseal, VersionReseal, resealNeeds, noSubject),
	row((*Command).GetOutboxDone, (*Machine).outboxDone, Version, needsNothing, noSubject),
	row((*Command).GetResendNotice, (*Machine).resendNotice, VersionStatistics, needsNothing, noSubject),
	row((*Command).GetResumeWebhooks, (*Machine).resumeWebhooks, VersionStatistics, needsNothing, noSubject),
	row((*Command).GetPrune, (*Machine).prune, Version, pruneNeeds, noSubject),
	row((*Command).GetPutRetention, (*Machine).putRetention, VersionMandates, needsNothing, noSubject),
	row((*Command).GetBumpEpoch, (*Machine).bumpEpoch, Version, bumpEpochNeeds, noSubject),
	row((*Command).GetRaiseReferenceRange, (*Machine).raiseReferenceRange, VersionArchive, referenceRangeNeeds, noSubject),

	// Admission: the waiting room's line and the concurrency limit.
	row((*Command).GetArrive, (*Machine).arrive, Version, needsNothing, ofPayment),
	row((*Command).GetEnter, (*Machine).enter, Version, enterNeeds, ofPayment),
	row((*Command).GetMoveLine, (*Machine).moveLine, Version, moveLineNeeds, noSubject),
	row((*Command).GetRecordCoreProfile, (*Machine).recordCoreProfile, VersionStatistics, coreProfileNeeds, noSubject),
	row((*Command).GetRecordSeats, (*Machine).recordSeats, VersionRush, needsNothing, noSubject),
	row((*Command).GetFindLimit, (*Machine).findLimit, Version, needsNothing, noSubject),

	// Contingency plans and campaigns.
	row((*Command).GetPutPlan, (*Machine).putPlan, VersionStatistics, putPlanNeeds, noSubject),
	row((*Command).GetActivatePlan, (*Machine).activatePlan, VersionStatistics, activatePlanNeeds, noSubject),
	row((*Command).GetApprovePlan, (*Machine).approvePlan, VersionStatistics, approvalNeeds, noSubject),
	row((*Command).GetDeactivatePlan, (*Machine).deactivatePlan, VersionStatistics, needsNothing, noSubject),
	row((*Command).GetPutWaitingNotice, (*Machine).putWaitingNotice, VersionSaleDay, needsNothing, noSubject),
	row((*Command).GetNoticeCampaign, (*Machine).noticeCampaign, VersionStatistics, campaignNeeds, noSubject),
	row((*Command).GetDecideCampaign, (*Machine).decideCampaign, VersionStatistics, grantNeeds, noSubject),
	row((*Command).GetCancelCampaign, (*Machine).cancelCampaign, VersionStatistics, needsNothing, noSubject),
	row((*Command).GetRecordNodeCapacity, (*Machine).recordNodeCapacity, VersionStatistics, needsNothing, noSubject),

	// Statistics.
	row((*Command).GetStartStatistics, (*Machine).startStatistics, VersionStatistics, startStatisticsNeeds, noSubject),
	row((*Command).GetCountRefusals, (*Machine).countRefusals, VersionStatistics, needsNothing, noSubject),
	row((*Command).GetNoteBackup, (*Machine).noteBackup, VersionStatistics, needsNothing, noSubject),
	row((*Command).GetNoteArchive, (*Machine).noteArchive, VersionArchive, needsNothing, noSubject),
	row((*Command).GetRecordMinute, (*Machine).recordMinute, VersionStatistics, minuteNeeds, noSubject),

	// Membership.
	row((*Command).GetPutAuthority, (*Machine).putAuthority, Version, needsNothing, noSubject),
	row((*Command).GetIssueFrom, (*Machine).issueFrom, Version, needsNothing, noSubject),
	row((*Command).GetDropAuthority, (*Machine).dropAuthority, Version, needsNothing, noSubject),
	row((*Command).GetPutToken, (*Machine).putToken, Version, needsNothing, noSubject),
	row((*Command).GetEnrol, (*Machine).enrol, Version, needsNothing, noSubject),
	row((*Command).GetPutNode, (*Machine).putNode, Version, needsNothing, noSubject),
	row((*Command).GetRemoveNode, (*Machine).removeNode, Version, needsNothing, noSubject),
	row((*Command).GetDrainNode, (*Machine).drainNode, Version, needsNothing, noSubject),

	// Operators' targets, the policy and the audit log.
	row((*Command).GetPutWish, (*Machine).putWish, Version, requestNeeds, noSubject),
	row((*Command).GetApproveWish, (*Machine).approveWish, Version, approvalNeeds, noSubject),
	row((*Command).GetLapseWishes, (*Machine).lapseWishes, Version, needsNothing, noSubject),
	row((*Command).GetPutPolicy, (*Machine).putPolicy, Version, putPolicyNeeds, noSubject),
	row((*Command).GetNote, (*Machine).note, Version, needsNothing, noSubject),

	// Operators, and their approvals.
	row((*Command).GetAddOperator, (*Machine).addOperator, VersionSecurity, requestNeeds, noSubject),
	row((*Command).GetRemoveOperator, (*Machine).removeOperator, VersionSecurity, removeOperatorNeeds, noSubject),
	row((*Command).GetSetApprovalRule, (*Machine).setApprovalRule, VersionSecurity, approvalRuleNeeds, noSubject),
	row((*Command).GetDecideRequest, (*Machine).decideRequest, VersionSecurity, decideRequestNeeds, noSubject),
	row((*Command).GetAllowWidening, (*Machine).allowWidening, VersionDecisions, allowWideningNeeds, noSubject),
	row((*Command).GetListWidenings, (*Machine).listWidenings, VersionSafeguards, listWideningsNeeds, noSubject),
	row((*Command).GetSignOutOfConsole, (*Machine).signOutOfConsole, VersionSecurity, needsNothing, noSubject),
)

// commandRow is all that the journal knows about one kind of command.
type commandRow struct {
	bodyType reflect.Type // of Command.Body
	since    uint32
	apply    func(*Machine, *Command, *Result)
	versions func(*Command) versions
	subject  func(*Command) subject
}

// row describes the command with a body of type B:
//
//   - body takes the body out of a Command;
//   - apply changes the state and fills in the Result;
//   - since is the first version from which on all nodes know the command;
//   - needs returns the versions that the fields of one such command need (versions.go);
//   - about returns its subject.
func row[B interface {
	comparable
	proto.Message
}](body func(*Command) B, apply func(*Machine, B, *Result), since uint32, needs func(B) versions, about func(B) subject,
) *commandRow {
	var none B
	return &commandRow{
		bodyType: reflect.TypeOf(withBody(none.ProtoReflect().New().Interface()).Body),
		since:    since,
		apply:    func(m *Machine, c *Command, out *Result) { apply(m, body(c), out) },
		subject:  func(c *Command) subject { return about(body(c)) },
		versions: func(c *Command) versions {
			if b := body(c); b != none {
				v := needs(b).atLeast(since)
				v.batch = max(v.batch, syncedNeeds(b), noticeNeeds(b))
				return v
			}
			return firstVersion
		},
	}
}

// withBody returns a Command with the body in the case of Command.body that has its type.
func withBody(body proto.Message) *Command {
	c, value := new(Command), body.ProtoReflect()
	cases := c.ProtoReflect().Descriptor().Oneofs().ByName("body").Fields()
	for i := range cases.Len() {
		if cases.Get(i).Message() == value.Descriptor() {
			c.ProtoReflect().Set(cases.Get(i), protoreflect.ValueOfMessage(value))
			break
		}
	}
	return c
}

func indexByBody(rows ...*commandRow) map[reflect.Type]*commandRow {
	index := make(map[reflect.Type]*commandRow, len(rows))
	for _, r := range rows {
		if index[r.bodyType] != nil {
			panic("journal: the command table has two rows for " + r.bodyType.String())
		}
		index[r.bodyType] = r
	}
	return index
}

// rowOf returns the row of a command, or nil if the command has no body.
func rowOf(c *Command) *commandRow { return commandTable[reflect.TypeOf(c.GetBody())] }

// subject is the payment and the customer whose present state answers a repeated command. Either may be missing. The
// proposer of a command without a subject reads the state instead, for example Membership or Wishes.
type subject struct {
	payment  []byte
	parent   []byte // of an express payment, which is found by its idempotency key
	customer uint64
}

func noSubject[B proto.Message](B) subject { return subject{} }

func ofPayment[B interface{ GetPaymentId() []byte }](c B) subject {
	return subject{payment: c.GetPaymentId()}
}

func ofCustomer[B interface{ GetCustomer() uint64 }](c B) subject {
	return subject{customer: c.GetCustomer()}
}

func ofPaymentAndCustomer(c *command.Authorise) subject {
	return subject{payment: c.GetPaymentId(), customer: c.GetCustomer()}
}

func ofAcceptance(c *command.Accept) subject { return ofPaymentAndCustomer(c.GetConfirmation()) }

func ofImportedCustomer(c *command.PutCustomer) subject { return subject{customer: c.GetId()} }

func ofNewMandate(c *command.CreateMandate) subject { return ofPayment(c.GetRequest()) }

func ofMandateAndCustomer(c *command.ConsentMandate) subject {
	return subject{payment: c.GetMandateId(), customer: c.GetCustomer()}
}

func ofExpress(c *command.Express) subject {
	return subject{payment: c.GetPaymentId(), parent: c.GetParent()}
}

// Grant is what the commands that let a payment move money have in common: Authorise, Express and Book.
type Grant interface {
	GetPaymentId() []byte
	GetNode() uint32
	GetIncarnation() uint64
}

// GrantOf returns the grant in a command, or nil. Only the gate may propose such a command.
func GrantOf(c *Command) Grant {
	switch body := c.GetBody().(type) {
	case *command.Command_Authorise:
		return body.Authorise
	case *command.Command_Express:
		return body.Express
	case *command.Command_Book:
		return body.Book
	}
	return nil
}
