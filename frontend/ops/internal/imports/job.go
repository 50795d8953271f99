package imports

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/frontend/ops/internal/api"
	"netbank/frontend/record"
)

// Job is an import under way.
type Job struct {
	*Importer
	// Committed is called, by several goroutines, after a line has replaced a credential or a person. It may be nil.
	Committed func(*Effect)

	parse Parser
	dry   bool

	lock             sync.Mutex
	counts           api.Imported
	errors, warnings record.Faults
}

// NewJob prepares an import, which with dry only checks its lines.
func (p *Importer) NewJob(parse Parser, dry, allErrors bool) *Job {
	i := &Job{Importer: p, parse: parse, dry: dry, errors: record.Faults{Keep: errorsShown}, warnings: record.Faults{Keep: errorsShown}}
	if allErrors {
		i.errors.Keep, i.warnings.Keep = ErrorsMax, WarningsMax
	}
	return i
}

// Progress returns how many lines are done. It may be called during Run.
func (i *Job) Progress() (imported, failed int) {
	i.lock.Lock()
	defer i.lock.Unlock()
	return i.counts.Imported, i.errors.Count
}

// reject counts a line that is not imported.
func (i *Job) reject(line int, err error) {
	i.lock.Lock()
	defer i.lock.Unlock()
	i.errors.Add(record.Place{Line: line}, fmt.Errorf("%.*s", ErrorRunesMax, err))
}

// accept counts a line that is imported.
func (i *Job) accept(line int, cmd *journal.Command, effect *Effect, warnings []error) {
	i.lock.Lock()
	defer i.lock.Unlock()
	if i.counts.Imported++; cmd.GetPutCustomer().GetOldHash() {
		i.counts.OldHashes++
	}
	effect.addTo(&i.counts)
	for _, warning := range warnings {
		i.warnings.Add(record.Place{Line: line}, warning)
	}
}

// Run commits one command per line, many concurrently. A bad line is reported and does not affect the others. Lines with
// the same id are committed in the order of the file, so that the last one counts. When ctx ends, no further line is begun.
// interrupted says that the lines ended too early, because the client has gone.
func (i *Job) Run(ctx context.Context, from io.Reader) (_ api.Imported, interrupted bool) {
	var (
		lock sync.Mutex
		wait sync.WaitGroup
		busy = map[uint64]bool{} // the ids of the lines under way
		free = sync.NewCond(&lock)
	)
	type job struct {
		line int
		id   uint64
		text []byte
	}
	jobs := make(chan job, Parallel)
	for range Parallel {
		wait.Go(func() {
			for j := range jobs {
				if ctx.Err() == nil {
					i.line(j.line, j.text)
				}
				lock.Lock()
				delete(busy, j.id)
				free.Signal() // only the reader of the lines waits
				lock.Unlock()
			}
		})
	}
	lines := record.Lines(from, api.LineBytesMax)
	n, tooMany := 0, false
	for ctx.Err() == nil && lines.Scan() {
		if tooMany = n == LinesMax; tooMany {
			break
		}
		n++
		if len(lines.Bytes()) > api.LineBytesMax {
			i.reject(n, fmt.Errorf("the line is too long; it may have at most %d bytes", api.LineBytesMax))
			continue
		}
		text := lines.Text()
		if n == 1 {
			text = strings.TrimPrefix(text, "\ufeff") // the byte order mark with which some programs begin UTF-8 files
		}
		if text = strings.TrimSpace(text); text != "" {
			j := job{line: n, text: []byte(text)}
			j.id = idOf(j.text)
			lock.Lock()
			for busy[j.id] {
				free.Wait()
			}
			busy[j.id] = true
			lock.Unlock()
			jobs <- j
		}
	}
	close(jobs)
	wait.Wait()
	switch err := lines.Err(); {
	case ctx.Err() != nil:
		interrupted = true
	case err != nil:
		interrupted = true
		i.reject(n+1, err)
	case tooMany:
		i.reject(n+1, fmt.Errorf("ops: the file has more lines than one import may have, %d; put the remaining lines into another file", LinesMax))
	}
	out := i.counts
	out.Failed, out.Errors, out.Warned, out.Warnings = i.errors.Count, i.errors.Texts(), i.warnings.Count, i.warnings.Texts()
	return out, interrupted
}

// idOf returns the id in a line, or 0 if the line has none, and will be rejected.
func idOf(line []byte) uint64 {
	var in struct {
		ID uint64 `json:"id"`
	}
	if json.Unmarshal(line, &in) != nil {
		return 0
	}
	return in.ID
}

func (i *Job) line(n int, text []byte) {
	cmd, err := i.parse(text, i.dry)
	var effect Effect
	var warnings []error
	if err == nil { // while the old record is there
		effect, warnings, err = i.effectOf(cmd.GetPutCustomer())
	}
	if err == nil {
		warnings = append(warnings, i.warningsOf(cmd)...)
		err = i.commit(cmd)
	}
	if err != nil {
		i.reject(n, err)
		return
	}
	i.accept(n, cmd, &effect, warnings)
	if !i.dry && i.Committed != nil && (effect.OtherPerson || effect.Replaced != 0) {
		i.Committed(&effect)
	}
}

func (i *Job) commit(cmd *journal.Command) error {
	limits := journal.DefaultLimits()
	if err := limits.Importable(cmd); err != nil {
		return err
	}
	if i.dry {
		return i.checkUnique(cmd)
	}
	result, err := i.Bank.Submit(cmd, time.Now().Add(30*time.Second))
	if err != nil {
		return err
	}
	if result.Verdict == journal.Done || result.Verdict == journal.Repeated {
		return nil
	}
	return refused(cmd, result.Verdict)
}

// refused explains why the journal does not take a line.
func refused(cmd *journal.Command, verdict journal.Verdict) error {
	switch put := cmd.GetPutCustomer(); {
	case verdict == journal.Exists && put != nil:
		return personNeeded(put.Id)
	case verdict == journal.Locked && put != nil:
		return wasRemoved(put.Id)
	case verdict == journal.KeyConflict && put != nil:
		return fmt.Errorf("customer %d: another customer has one of these IBANs for another account number; correct it, or first import that customer without it", put.Id)
	case verdict == journal.BadCommand && put.GetOldHash():
		return fmt.Errorf("customer %d: this passwordHash needs this version of netbank on all nodes; finish the upgrade and import the line again", put.Id)
	case verdict == journal.BadCommand && put.GetPerson() == command.Person_PERSON_OTHER:
		return fmt.Errorf(`customer %d: "samePerson":false needs this version of netbank on all coordinators; finish the upgrade and import the line again`, put.Id)
	case verdict == journal.BadCommand && cmd.GetPutPartner().GetWebhookEvents() == command.WebhookEvents_WEBHOOK_EVENTS_FINAL:
		return errors.New("webhookEvents needs this version of netbank on all coordinators; finish the upgrade and import the line again")
	case verdict == journal.BadCommand && cmd.GetPutPartner().GetSymmetricWebhooks():
		return errors.New("webhookSignatures needs this version of netbank on all coordinators; finish the upgrade and import the line again")
	case verdict == journal.BadCommand && cmd.GetPutPartner().GetRequireActivation():
		return errors.New("requireActivation needs this version of netbank on all coordinators; finish the upgrade and import the line again")
	case verdict == journal.BadCommand && journal.KindSince(cmd) >= journal.VersionSignIn:
		return errors.New("iban and webhookSecret need this version of netbank on all coordinators; finish the upgrade and import the line again")
	}
	why := ""
	switch verdict {
	case journal.NotAllowed:
		why = ": another record has this user name or fingerprint"
	case journal.NotUpgraded:
		why = ": debitMax and debitsPerSecond need this version of netbank on all nodes; finish the upgrade and import the line again"
	case journal.TooMany:
		why = ": it has no room for another one; if you are upgrading the cluster, finish that and import the line again"
	}
	return fmt.Errorf("the journal does not take it (%s)%s", verdict, why)
}
