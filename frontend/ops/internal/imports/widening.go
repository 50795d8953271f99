package imports

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/frontend/record"
)

// Bounds of the lines that wait for approval.
const (
	waitingBytesMax = 64 << 20 // of one file
	shownBytesMax   = 24 << 10 // what a request says about them
)

// waitingLine widens access. It is kept until the end of the file, where a later line may have its id.
type waitingLine struct {
	source
	name        string
	shown       *command.WidenedRecord
	changes     []Change // those that are not approved
	approval    []byte   // of the whole file, which holds for these changes
	partApplied bool
	rejected    bool
}

var errOutdated = errors.New("the record has changed during the import; import the line again")

// wait puts a line aside.
func (i *Job) wait(from source, l *Line) error {
	i.lock.Lock()
	defer i.lock.Unlock()
	if i.waitingBytes += len(from.text); len(i.waiting) == ErrorsMax || i.waitingBytes > waitingBytesMax {
		i.overflow = true
		return errTooManyWait
	}
	i.waiting[from.id] = &waitingLine{source: from, name: l.name, shown: &command.WidenedRecord{Text: l.plan.Widens.String()}}
	return nil
}

var errTooManyWait = fmt.Errorf("one approval covers at most %d lines and %d MiB that widen access; split the file", ErrorsMax, waitingBytesMax>>20)

// applyAllowed imports a line if all its values are approved, and otherwise the part that need not wait.
func (i *Job) applyAllowed(w *waitingLine, l *Line) error {
	s, err := i.split(w, l)
	switch {
	case err != nil:
		return err
	case len(s.unapproved) == 0:
		l.compared.Approval = s.approval
		return i.apply(w.source, l)
	case w.approval != nil:
		return errOutdated
	case s.part != nil && !w.partApplied:
		s.part.compared.Approval = s.approval
		if err := i.apply(w.source, s.part); err != nil {
			return err
		}
		w.partApplied = true
		if !s.part.unchanged() {
			return errOutdated // the rest is compared with what the part has left
		}
	}
	w.changes = s.unapproved
	w.shown = &command.WidenedRecord{Id: w.id, Revision: l.base.History.GetRevision(), Scope: s.scope, Text: i.wideningsOf(l).String()}
	return nil
}

// shownDigestBytes is the part of a request's digest that operators compare.
const shownDigestBytes = 16

// request describes the waiting lines, and returns their changes.
func (i *Job) request(lines []*waitingLine) (allow *command.AllowWidening, changes []Change) {
	allow = &command.AllowWidening{Partners: i.OfPartners, Count: uint32(len(lines)), Reason: i.Reason, Operator: i.Operator}
	room := shownBytesMax
	for _, w := range lines {
		changes = append(changes, w.changes...)
		if room -= w.shown.SizeVT() + 3; room >= 0 { // with its tag and length
			allow.Shown = append(allow.Shown, w.shown)
		}
	}
	// The shown part leaves the revisions out, because a dry run does not raise them as a line's immediate part does.
	shown := sha256.New()
	rest := sha256.New()
	for _, c := range changes {
		shown.Write(c.Listed.Digest)
		rest.Write(c.Value)
	}
	allow.Digest = slices.Concat(shown.Sum(nil)[:shownDigestBytes], rest.Sum(nil)[shownDigestBytes:])
	return allow, changes
}

// decideWaiting imports as much of the waiting lines as is allowed, and asks a second operator for the rest.
func (i *Job) decideWaiting(ctx context.Context) {
	if i.overflow {
		i.rejectWaiting(errTooManyWait)
		return
	}
	i.retryWaiting(ctx, nil)
	lines := i.waitingLines()
	if len(lines) == 0 || ctx.Err() != nil {
		return
	}
	allow, changes := i.request(lines)
	approved, request, err := i.Approve(allow, changes)
	i.counts.Digest = fmt.Sprintf("%x", allow.Digest[:shownDigestBytes])
	i.counts.Request = request
	switch {
	case err != nil:
		i.rejectWaiting(err)
	case approved:
		i.retryWaiting(ctx, allow.Digest)
	default:
		i.counts.Waiting = len(lines)
		for _, w := range lines {
			i.widenings.Add(record.Place{Line: w.line}, fmt.Errorf("%s: %s", w.name, w.shown.Text))
		}
	}
}

func (i *Job) waitingLines() []*waitingLine {
	lines := slices.SortedFunc(maps.Values(i.waiting), func(a, b *waitingLine) int { return cmp.Compare(a.id, b.id) })
	return slices.DeleteFunc(lines, func(w *waitingLine) bool { return w.rejected })
}

func (i *Job) retryWaiting(ctx context.Context, approval []byte) {
	var group errgroup.Group
	group.SetLimit(Parallel)
	for _, w := range i.waitingLines() {
		if ctx.Err() != nil {
			break
		}
		w.approval = approval
		group.Go(func() error {
			w.rejected = !i.line(w.source, w)
			return nil
		})
	}
	_ = group.Wait() // faults are counted by line
}

func (i *Job) rejectWaiting(cause error) {
	for _, w := range i.waitingLines() {
		i.reject(w.line, fmt.Errorf("%s needs a second operator (%.100s): %w", w.name, w.shown.Text, cause))
	}
}

// checkStrictly refuses a line that asks in vain for a reset, or widens access by leaving a field out.
func checkStrictly(text []byte, l *Line) error {
	if l.plan.ResetFails && l.compared != nil {
		return errors.Join(withheld(&l.base.Customer, l.command.GetPutCustomer(), l.plan)...)
	}
	if len(l.plan.Widens) == 0 {
		return nil
	}
	var fields map[string]json.RawMessage
	_ = json.Unmarshal(text, &fields) // it has been read before
	for _, w := range l.plan.Widens {
		stated := w.Field == ""
		for name, value := range fields {
			stated = stated || strings.EqualFold(name, w.Field) && string(value) != "null" && string(value) != `""`
		}
		if !stated {
			return fmt.Errorf("%s: the line has no %s, which widens access (%s); state the field", l.name, w.Field, w.Text)
		}
	}
	return nil
}

// needsApproval reports whether lines that widen access wait.
func (p *Importer) needsApproval() (on bool) {
	p.view(func(m *journal.Machine) { on = m.ImportsNeedApproval() })
	return on
}
