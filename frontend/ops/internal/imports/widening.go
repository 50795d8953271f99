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

// waitingLine widens access, and is kept until the end of the file.
type waitingLine struct {
	source
	name     string
	revision uint64
	widens   string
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
	i.waiting[from.id] = &waitingLine{from, l.name, l.base.History.GetRevision(), l.plan.Widens.String()}
	i.partners = l.command.GetPutPartner() != nil
	return nil
}

var errTooManyWait = fmt.Errorf("one approval covers at most %d lines and %d MiB that widen access; split the file", ErrorsMax, waitingBytesMax>>20)

// request describes the waiting lines. Its digest covers all that decides what they do.
func (i *Job) request(lines []*waitingLine) (allow *command.AllowWidening, err error) {
	if i.overflow {
		return nil, errTooManyWait
	}
	allow = &command.AllowWidening{Partners: i.partners, Count: uint32(len(lines)), Reason: i.Reason, Operator: i.Operator}
	sum, room := sha256.New(), shownBytesMax
	for _, w := range lines {
		fmt.Fprintf(sum, "%s %d %q %q %q\n", w.name, w.revision, w.widens, i.PhoneRegion, w.text)
		shown := &command.WidenedRecord{Id: w.id, Revision: w.revision, Text: w.widens}
		if room -= shown.SizeVT() + 3; room >= 0 { // with its tag and length
			allow.Shown = append(allow.Shown, shown)
		}
	}
	allow.Digest, err = i.Credentials.(Comparer).Digest(sum.Sum(nil))
	return allow, err
}

// decideWaiting imports the waiting lines if exactly these are approved, and otherwise asks for that.
func (i *Job) decideWaiting(ctx context.Context) {
	lines := slices.SortedFunc(maps.Values(i.waiting), func(a, b *waitingLine) int { return cmp.Compare(a.id, b.id) })
	if len(lines) == 0 {
		return
	}
	allow, err := i.request(lines)
	approved := false
	if err == nil {
		i.approval, i.counts.Digest = allow.Digest, fmt.Sprintf("%x", allow.Digest[:16])
		approved, i.counts.Request, err = i.Approve(allow)
	}
	var group errgroup.Group
	group.SetLimit(Parallel)
	for _, w := range lines {
		switch {
		case err != nil:
			i.reject(w.line, fmt.Errorf("%s needs a second operator (%.100s): %w", w.name, w.widens, err))
		case !approved:
			i.counts.Waiting++
			i.widenings.Add(record.Place{Line: w.line}, fmt.Errorf("%s: %s", w.name, w.widens))
		case ctx.Err() == nil:
			group.Go(func() error { i.line(w.source, w); return nil })
		}
	}
	_ = group.Wait() // faults are counted by line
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
