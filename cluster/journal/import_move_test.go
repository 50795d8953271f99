package journal

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"netbank/cluster/journal/command"
)

// movingAway returns customer 1's line for the identity provider. It has a password, which must be ignored.
func movingAway() *command.PutCustomer {
	c := imported("ignored", "s", "a")
	c.SignIn = command.SignInWay_SIGN_IN_WAY_PROVIDER
	return c
}

func movingBack(password string) *command.PutCustomer {
	c := imported(password, "s", "a")
	c.SignIn = command.SignInWay_SIGN_IN_WAY_PASSWORD
	return c
}

func withSalt(c *command.PutCustomer) *command.PutCustomer {
	c.Line = &command.ImportLine{Hashed: true}
	return c
}

func recoveryWithoutCode() *command.RecoverCustomer {
	return &command.RecoverCustomer{Customer: 1, SessionEpoch: 1, ByProvider: true, Reason: "theft", Operator: "ann"}
}

// importsMove is importsLine, and wants the provider's customer if the password is empty.
func (b *bank) importsMove(c *command.PutCustomer, password string) {
	b.t.Helper()
	b.importsLine(c, password+", s, a")
	b.isProviders(password == "")
}

func (b *bank) isProviders(want bool) {
	b.t.Helper()
	if c, _ := b.m.CustomerByID(1); c.ByProvider != want || want != (len(c.PasswordSealed) == 0) {
		b.t.Errorf("ByProvider is %v with the password %q, want %v", c.ByProvider, c.PasswordSealed, want)
	}
}

func TestMove_ErasesTheHashAndEndsTheSessionAndTheCodes(t *testing.T) {
	b := importedBank(t, 0)
	b.must(Done, recovery())
	epoch := b.must(Done, &command.SignIn{Customer: 1}).Access.Epoch
	b.importsMove(movingAway(), "")
	if access, _ := b.m.Access(1); access.InForce(epoch, b.m.now) || b.m.has(recoveryCodeKey(1)) {
		t.Error("the session or the reset code outlasts the move")
	}
	if act := b.m.Acts(1)[0]; act.Verb != VerbImportWidened || act.Detail != "customer 1: moves to the identity provider" {
		t.Errorf("the audit log ends with %+v", act)
	}
}

func TestMove_AnOldFileChangesNothing(t *testing.T) {
	b := importedBank(t, 0)
	b.importsMove(movingAway(), "")
	epoch := b.must(Done, &command.SignInByProvider{Customer: 1, IssuedMs: int64(b.now)}).Access.Epoch
	if !b.m.CustomerBase(1).PlanCustomer(imported("p", "s", "a")).Unchanged {
		t.Error("last night's line would be written")
	}
	b.importsMove(resetting(imported("q", "s", "a"), CredentialPassword), "")
	if access, _ := b.m.Access(1); !access.InForce(epoch, b.m.now) {
		t.Error("an ignored password has ended the session")
	}
}

func TestMove_CanBeTakenBackWithTheLastHashOnly(t *testing.T) {
	b := importedBank(t, 0)
	b.importsMove(imported("the last hash", "s", "a"), "the last hash")
	b.importsMove(movingAway(), "")
	if bytes.Contains(b.m.importHistory(customerHistoryKey(1)).bytes(), []byte("the last hash")) {
		t.Error("the history has the erased hash")
	}
	b.importsMove(resetting(movingBack("p"), CredentialPassword), "")
	b.must(BadCommand, b.compared(movingBack("")))
	b.importsMove(movingBack("the last hash"), "the last hash")
}

func TestMove_BringsNoRevokedPasswordBack(t *testing.T) {
	f := func(b *bank) {
		t.Helper()
		b.importsMove(movingAway(), "")
		b.importsMove(movingBack("p"), "")
		b.importsMove(resetting(movingBack("p"), CredentialPassword), "")
		b.importsMove(resetting(movingBack("new"), CredentialPassword), "new")
	}
	f(importedBank(t, CredentialPassword))
	b := importedBank(t, 0)
	b.must(Done, blocking(1, true))
	f(b)
	b = importedBank(t, 0)
	b.must(Done, recovery())
	f(b)
	b = importedBank(t, 0)
	b.chooses("p", "own")
	b.importsMove(movingAway(), "")
	b.importsMove(withSalt(movingBack("p with another salt")), "")
	f(b)
}

func TestMove_ARecoveryAtTheProviderOutlastsImports(t *testing.T) {
	b := importedBank(t, 0)
	b.importsMove(resetting(movingAway(), CredentialPassword), "")
	b.must(Done, recoveryWithoutCode())
	recovered, _ := b.m.CustomerByID(1)
	b.importsMove(withSalt(resetting(movingBack("p"), CredentialPassword)), "") // the field is left over
	b.importsMove(movingBack("p"), "")
	b.must(Done, imported("p", "s", "a"))
	b.importsMove(withSalt(resetting(movingBack("new"), CredentialPassword)), "new")
	if c, _ := b.m.CustomerByID(1); c.Recovered == 0 || c.Recovered != recovered.Recovered {
		t.Errorf("Recovered is %d, want %d", c.Recovered, recovered.Recovered)
	}
}

func TestMove_GivesTheIDToNobodyElse(t *testing.T) {
	another := func(c *command.PutCustomer) *command.PutCustomer {
		c.Name, c.Person, c.Accounts = "Zhao", command.Person_PERSON_OTHER, nil
		return c
	}
	b := importedBank(t, 0)
	b.must(NotAllowed, b.compared(another(movingAway())))
	b.importsMove(movingAway(), "")
	b.must(NotAllowed, b.compared(another(imported("q", "t", "b"))))
	b.must(NotAllowed, another(imported("q", "t", "b")))
	b.must(NotAllowed, b.compared(another(movingBack("q"))))
}

func TestMove_IsRefusedOnceTheIDHasChangedHands(t *testing.T) {
	f := func(person command.Person, change func(*bank), want Verdict) {
		t.Helper()
		b := importedBank(t, 0)
		line := func(person command.Person) *command.PutCustomer {
			c := imported("q", "t", "b")
			c.Name = "Zhao"
			c.Person = person
			c.Accounts = nil
			return c
		}
		b.must(Done, b.compared(line(person)))
		change(b)
		b.must(Done, b.compared(line(command.Person_PERSON_UNSTATED)))
		for _, stated := range []command.Person{command.Person_PERSON_UNSTATED, command.Person_PERSON_SAME} {
			move := line(stated)
			move.SignIn = command.SignInWay_SIGN_IN_WAY_PROVIDER
			b.must(want, b.compared(move))
		}
	}
	f(command.Person_PERSON_OTHER, func(*bank) {}, NotAllowed)
	f(command.Person_PERSON_OTHER, (*bank).restart, NotAllowed)
	f(command.Person_PERSON_OTHER, func(b *bank) { b.must(Done, blocking(1, true)) }, NotAllowed)
	f(command.Person_PERSON_SAME, func(*bank) {}, Done)
}

func TestMove_AProposerThatComparesNothingCannotMakeOrUndoIt(t *testing.T) {
	b := importedBank(t, 0)
	b.must(BadCommand, movingAway())
	b.importsMove(movingAway(), "")
	b.must(BadCommand, movingBack("q"))
	for _, unchanged := range []*uint32{nil, new(uint32)} {
		line := resetting(imported("q", "s", "a"), CredentialPassword)
		line.Unchanged, line.OldHash = unchanged, true
		b.must(Done, line)
		b.isProviders(true)
	}
	if b.m.oldHashes != 0 {
		t.Errorf("%d old hashes are counted", b.m.oldHashes)
	}
}

func TestMove_NeedsApprovalEitherWay(t *testing.T) {
	b := importedBank(t, 0)
	away := b.backup()
	away.importsMove(movingAway(), "")
	for bank, line := range map[*bank]*command.PutCustomer{b: movingAway(), away: movingBack("p")} {
		bank.m.requireImportApproval(false)
		bank.must(NoSession, bank.compared(line))
		line.Line.Partial, line.Line.UnknownPassword = true, true
		bank.must(NoSession, line)
	}
}

func TestProtections_AMoveIsKept(t *testing.T) {
	b := importedBank(t, 0)
	b.goBack("move", movingAway())
	b.isProviders(true)
	b.must(Done, &command.SignInByProvider{Customer: 1, IssuedMs: int64(b.now)})
	b.goBack("block recovery", recoveryWithoutCode())
	b.importsMove(movingBack("p"), "")

	b = importedBank(t, 0)
	b.importsMove(movingAway(), "")
	b.goBack("move", movingBack("q"))
	b.isProviders(false)
	b.must(Locked, &command.SignIn{Customer: 1})

	b = importedBank(t, 0)
	b.importsMove(imported("q", "s", "a"), "q")
	later := b.backup()
	later.importsLine(resetting(imported("q", "s", "b"), CredentialPhone), "q, s, b")
	later.importsLine(movingAway(), ", s, b")
	if kept := fmt.Sprint(b.m.KeepProtections(later.m, nil)); kept != "[{move customer 1 0 true} {recovery customer 1 0 true}]" {
		t.Errorf("kept %s", kept)
	}
	b.hasCredentials(", s, b")
}

func TestProtections_AMoveHidesNoOtherProtection(t *testing.T) {
	f := func(want, credentials string, act func(later *bank)) {
		t.Helper()
		b := importedBank(t, 0)
		later := b.backup()
		later.importsMove(movingAway(), "")
		act(later)
		if kept := fmt.Sprint(b.m.KeepProtections(later.m, nil)); kept != want {
			t.Errorf("kept %s, want %s", kept, want)
		}
		b.hasCredentials(credentials)
		if access, _ := b.m.Access(1); !access.Blocked {
			t.Errorf("after keeping %s, the customer is not blocked", want)
		}
	}
	f("[{move customer 1 0 true}]", "q, s, a", func(later *bank) { later.importsMove(movingBack("q"), "q") })
	f("[{move customer 1 0 true} {recovery customer 1 0 true}]", ", s, a", func(later *bank) {
		later.must(Done, recoveryWithoutCode())
		later.must(Done, blocking(1, false))
	})
}

func TestMove_BackAfterARecoveryWarnsOfEarlierPasswords(t *testing.T) {
	b := importedBank(t, 0)
	b.importsMove(movingAway(), "")
	warns := func() bool {
		plan := b.m.CustomerBase(1).PlanCustomer(resetting(movingBack("p"), CredentialPassword))
		return strings.Contains(plan.Widens.String(), "was recovered")
	}
	before := warns()
	b.must(Done, recoveryWithoutCode())
	if before || !warns() {
		t.Errorf("it warns before the recovery: %v, and after it: %v", before, warns())
	}
}

func TestProtections_UndoingAMoveBringsNoRevokedPasswordBack(t *testing.T) {
	b := importedBank(t, 0)
	later := b.backup()
	later.chooses("p", "own")
	later.importsMove(movingAway(), "")
	b.m.KeepProtections(later.m, []ProtectionKind{ProtectMove})
	b.isProviders(true)
}

func TestMove_AnyOrderOfLinesKeepsTheRules(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		b := importedBank(t, 0)
		var revoked []string
		for step := range rapid.IntRange(1, 20).Draw(r, "steps") {
			b.now += second
			old, _ := b.m.CustomerByID(1)
			act := rapid.SampledFrom([]string{"line", "line", "line", "uncompared", "choose", "recover"}).Draw(r, "act")
			access, _ := b.m.Access(1)
			line := imported(rapid.SampledFrom([]string{"p", "q", "r"}).Draw(r, "password"), "s", "a")
			line.ResetPassword = rapid.Bool().Draw(r, "reset")
			switch {
			case act == "line":
				line.SignIn = command.SignInWay(rapid.Int32Range(0, 2).Draw(r, "signIn"))
				plan := b.m.CustomerBase(1).PlanCustomer(line)
				b.must(Done, b.compared(line))
				now, _ := b.m.CustomerByID(1)
				moved := now.ByProvider != old.ByProvider
				widens := slices.ContainsFunc(plan.Widens, func(w Widening) bool { return w.Field == fieldSignIn })
				unasked := moved && now.ByProvider != old.ByProviderAfter(line)
				if moved != widens || unasked || !b.m.CustomerBase(1).PlanCustomer(line).Unchanged {
					r.Fatalf("moved %v, widens %v, unasked %v, or a repeat is a change", moved, widens, unasked)
				}
			case act == "uncompared" && old.ByProvider:
				b.must(Done, line)
				b.isProviders(true)
			case act == "recover" && old.ByProvider:
				b.must(Done, recoveryWithoutCode())
			case act == "recover":
				c := recovery()
				c.PasswordSealed = fmt.Append(nil, "nobody's ", step)
				b.must(Done, c)
				revoked = append(revoked, string(old.PasswordSealed))
			case act == "choose" && !old.ByProvider && !access.Blocked:
				b.chooses(string(old.PasswordSealed), fmt.Sprint("own ", step))
				revoked = append(revoked, string(old.PasswordSealed))
			}
			now, _ := b.m.CustomerByID(1)
			hasHash := len(now.PasswordSealed) > 0
			if hasHash == now.ByProvider || now.Recovered < old.Recovered || slices.Contains(revoked, string(now.PasswordSealed)) {
				r.Fatalf("the record is %+v, and revoked are %q", now, revoked)
			}
		}
	})
}
