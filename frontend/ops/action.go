package ops

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/phrase"
	"netbank/frontend/ops/internal/api"
)

// action is a change that an operator asks for. A handler reads its request, describes the change as an action and calls
// perform. For a change that is one journal command, these fields are enough:
//
//	p.perform(w, r, action{
//		name: "block", reason: in.Reason, attributes: []any{"customer", id},
//		preview:  says(phrase.New("effect.block", "customer", id)),
//		command:  &journal.Command{Body: …},
//		refusals: refusals{journal.NotFound: errNoCustomer},
//	})
type action struct {
	name       string // the verb in the answer, the audit log and the metric
	reason     string
	attributes []any // key-value pairs for the audit log; no secrets

	// preview describes the effect, or returns why the action is refused. It changes nothing.
	preview func(m *Members) (sentences, error)

	// command is the change. It implies standalone.
	command  *journal.Command
	refusals refusals
	// completed runs after the change was made, or left waiting for approval, and may add to the answer. It may be nil.
	completed func(done *Change)
	// do makes a change that is not one command. With neither command nor do there is nothing to change.
	do func(ctx context.Context, done *Change) error

	standalone  bool // a node without a cluster can do it, or preview says why not
	selfAudited bool // applying the change writes its audit event; otherwise perform commits one afterwards
	// concurrent means that the action depends neither on other changes nor on the members, so that it is never refused as
	// busy. It implies standalone, and preview gets nil.
	concurrent bool
	// idempotent means that a command which fails without a refusal is answered with 503 and the advice to repeat it.
	idempotent bool
	// approval means that the method of command calls awaitApproval: while the rule is on, the command waits for a second
	// operator, and the Change says so in Waits and Request.
	approval bool
	// subject is that of the request which a target, an activation or a decision may become: see journal.Request.Subject.
	subject string
	token   string // a secret for Change.Token, which a dry run leaves out

	results  func() []any       // further attributes, which are known only after success; may be nil
	response func(dry bool) any // the JSON answer after success; nil: a Change
}

// sentences are the lines of an effect, or of advice.
type sentences = []*phrase.Phrase

// says returns the preview of an action that is never refused beforehand.
func says(effect ...*phrase.Phrase) func(*Members) (sentences, error) {
	return func(*Members) (sentences, error) { return effect, nil }
}

// perform is the one path of operators' actions. It checks the reason, previews the action, carries it out unless ?dryRun
// is set, writes the audit log and answers the request.
func (p *port) perform(w http.ResponseWriter, r *http.Request, a action) {
	dry, err := checkRequest(r, a.reason)
	if err != nil {
		failWith(w, err)
		return
	}
	attributes := append(slices.Clip(a.attributes), "reason", a.reason)
	done, err := p.plan(&a, dry)
	if err == nil && a.approval {
		err = p.planApproval(r, a.command, done)
	}
	if err == nil && !dry {
		err = p.execute(r, &a, done, attributes)
	}
	if err != nil {
		_, outcome := problemOf(err)
		p.audit(r, a.name, outcome, append(attributes, "error", err)...)
		failWith(w, err)
		return
	}
	if !dry && a.subject != "" {
		p.enterRequest(done, func(q *journal.Request) bool {
			return q.Subject() == a.subject && q.Operator == caller(r) && q.Reason == a.reason
		})
	}
	if a.results != nil {
		attributes = append(attributes, a.results()...)
	}
	outcome := "dry-run"
	if !dry {
		outcome, done.Token = "done", cmp.Or(done.Token, a.token)
	}
	if done.Request != 0 {
		outcome, attributes = "waits", append(attributes, "request", done.Request)
	}
	p.audit(r, a.name, outcome, attributes...)
	if !dry && !a.selfAudited {
		p.commitAuditEvent(r, a.name, a.reason, a.attributes)
	}
	if !dry && a.completed != nil {
		a.completed(done)
	}
	if a.response != nil {
		answer(w, http.StatusOK, a.response(dry))
		return
	}
	answer(w, http.StatusOK, done)
}

// plan describes the effect of an action, or returns why it is refused.
func (p *port) plan(a *action, dry bool) (*Change, error) {
	var members *Members
	if !a.concurrent {
		if p.Cluster == nil && !a.standalone && a.command == nil {
			return nil, ErrAlone
		}
		now, ok := p.membersNow(Readiness{})
		if !ok {
			return nil, errSilent
		}
		members = &now
	}
	effect, err := a.preview(members)
	// Only the leader can be sure that a change is harmful; the members known to other nodes may be out of date.
	if err != nil && (dry || a.concurrent || leading(members) || members.Alone) {
		return nil, err
	}
	return &Change{
		Verb: a.name, DryRun: dry, Effect: append([]string{}, phrase.Texts(effect)...), EffectPhrases: effect,
		NoEffect: slices.ContainsFunc(effect, saysNoEffect),
	}, nil
}

// noEffectKeys are the sentences by which a preview says that its whole act changes nothing.
var noEffectKeys = []string{
	"effect.target-same", "effect.ceiling-same", "effect.capacity-binds", "effect.policy-same", "effect.settings-same",
	"effect.has-vote", "effect.drained-already", "effect.not-drained", "effect.leads-already", "effect.rotating",
	"effect.import-allowed", "effect.revoked-already", "effect.webhooks-on-already", "effect.not-blocked", "effect.not-locked",
	"effect.notice-none",
}

func saysNoEffect(sentence *phrase.Phrase) bool {
	return slices.ContainsFunc(noEffectKeys, sentence.Is)
}

// errBusy refuses a change while another one is under way.
var errBusy = fmt.Errorf("ops: %w", phrase.Error("error.busy"))

func (p *port) execute(r *http.Request, a *action, done *Change, attributes []any) error {
	if !a.concurrent {
		select {
		case p.changing <- struct{}{}:
			defer func() { <-p.changing }()
		default:
			return errBusy
		}
	}
	p.audit(r, a.name, "begun", attributes...)
	switch {
	case a.command != nil:
		_, err := p.submit(a.command, a.refusals)
		if err != nil && a.idempotent && !errors.As(err, new(*problem)) {
			return unavailable(err, phrase.New("remedy.repeat"))
		}
		if err == nil && a.approval {
			p.findRequest(a.command, done)
		}
		return err
	case a.do != nil:
		// A change continues when the caller disconnects, because half a change is worse than a whole one.
		ctx, cancel := context.WithTimeout(context.WithoutCancel(r.Context()), ChangeTimeout)
		defer cancel()
		return a.do(ctx, done)
	}
	return nil
}

// submitTimeout bounds the time to commit one command.
const submitTimeout = 5 * time.Second

// refusals holds the error for each verdict that a command is expected to fail with: a *problem.
type refusals map[journal.Verdict]error

// errUpgrade refuses a command of a newer version than some node runs.
var errUpgrade = api.Refuse("problem.upgrade")

// unexpectedVerdict is a verdict for which an action has no refusal.
type unexpectedVerdict journal.Verdict

func (v unexpectedVerdict) Error() string { return v.Explain().String() }

func (v unexpectedVerdict) Explain() *phrase.Phrase {
	return phrase.New("error.verdict", "verdict", journal.Verdict(v))
}

// submit commits a command, and returns an error unless it has taken effect.
func (p *port) submit(cmd *journal.Command, refusals refusals) (journal.Result, error) {
	result, err := p.Bank.Submit(cmd, time.Now().Add(submitTimeout))
	switch verdict := result.Verdict; {
	case err != nil, verdict == journal.Done, verdict == journal.Repeated:
		return result, err
	case refusals[verdict] != nil:
		return result, refusals[verdict]
	case verdict == journal.NotUpgraded:
		return result, errUpgrade
	default:
		return result, unexpectedVerdict(verdict)
	}
}
