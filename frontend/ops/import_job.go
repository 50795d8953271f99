package ops

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"path"
	"strconv"
	"strings"
	"sync"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/frontend/record"
)

// importLines imports the lines of a request; with ?dryRun it only checks them, and with ?progress it tells how far it
// is. Audit and client learn how much was done, also if the client goes away in the middle.
func (p *port) importLines(w http.ResponseWriter, r *http.Request, parse func(line []byte, dry bool) (*journal.Command, error)) {
	reason := optionalReason(r)
	dry, err := checkRequest(r, reason)
	var progress, allErrors bool
	if err == nil {
		progress, err = boolParameter(r, "progress")
	}
	if err == nil {
		allErrors, err = boolParameter(r, "allErrors")
	}
	if err != nil {
		failWith(w, err)
		return
	}
	i := &importJob{port: p, parse: parse, dry: dry, errors: record.Faults{Keep: importErrorsShown}, warnings: record.Faults{Keep: importErrorsShown}}
	if allErrors {
		i.errors.Keep, i.warnings.Keep = ImportErrorsMax, ImportWarningsMax
	}
	tell := func() {}
	if progress {
		tell = i.startProgress(w)
	}
	out := i.all(r.Context(), upload{r.Body, http.NewResponseController(w)})
	tell()
	status := http.StatusOK
	if out.Failed > 0 {
		status = http.StatusUnprocessableEntity
	}
	attributes, outcome := []any{"imported", out.Imported, "failed", out.Failed}, "done"
	if i.broken {
		attributes = append(attributes, "interrupted", true)
	}
	if dry {
		outcome = "dry-run"
	} else if out.Failed > 0 || i.broken {
		outcome = "failed"
	}
	p.audit(r, "import", outcome, append([]any{"path", r.URL.Path, "reason", reason}, attributes...)...)
	if out.Imported > 0 && !dry {
		p.commitAuditEvent(r, "import-"+path.Base(r.URL.Path), reason, attributes)
	}
	answer(w, status, out)
}

// upload is a request body that may take any time in all, because each line waits until it is imported. But the client
// must not send nothing for longer than ReadTimeout.
type upload struct {
	io.Reader
	control *http.ResponseController
}

func (u upload) Read(b []byte) (int, error) {
	_ = u.control.SetReadDeadline(time.Now().Add(ReadTimeout))
	// Once all is sent, the client only waits. With a deadline it would then be taken for gone.
	defer u.control.SetReadDeadline(time.Time{})
	return u.Reader.Read(b)
}

// importJob is an import under way.
type importJob struct {
	*port
	parse func(line []byte, dry bool) (*journal.Command, error)
	dry   bool

	lock             sync.Mutex
	imported         int
	oldHashes        int
	errors, warnings record.Faults
	broken           bool // the lines ended too early, because the client has gone
}

// Headers of the interim responses (102) that tell how many lines are done.
const (
	HeaderImported = "Netbank-Imported"
	HeaderFailed   = "Netbank-Failed"
)

// startProgress sends an interim response every ProgressEvery, until the returned function is called. It is also how the node
// notices that a client has gone that has not sent all its lines.
func (i *importJob) startProgress(w http.ResponseWriter) (stop func()) {
	end, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		tick := time.NewTicker(ProgressEvery)
		defer tick.Stop()
		for {
			select {
			case <-end:
				return
			case <-tick.C:
			}
			i.lock.Lock()
			w.Header().Set(HeaderImported, strconv.Itoa(i.imported))
			w.Header().Set(HeaderFailed, strconv.Itoa(i.errors.Count))
			i.lock.Unlock()
			_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(StreamTimeout))
			w.WriteHeader(http.StatusProcessing)
		}
	}()
	return func() {
		close(end)
		<-ended
		w.Header().Del(HeaderImported)
		w.Header().Del(HeaderFailed)
	}
}

// reject counts a line that is not imported.
func (i *importJob) reject(line int, err error) {
	i.lock.Lock()
	defer i.lock.Unlock()
	i.errors.Add(record.Place{Line: line}, fmt.Errorf("%.*s", ImportErrorRunesMax, err))
}

// accept counts a line that is imported.
func (i *importJob) accept(line int, cmd *journal.Command, warnings []error) {
	i.lock.Lock()
	defer i.lock.Unlock()
	if i.imported++; cmd.GetPutCustomer().GetOldHash() {
		i.oldHashes++
	}
	for _, warning := range warnings {
		i.warnings.Add(record.Place{Line: line}, warning)
	}
}

// all commits one command per line, many concurrently. A bad line is reported and does not affect the others. Lines with
// the same id are committed in the order of the file, so that the last one counts. When ctx ends, no further line is begun.
func (i *importJob) all(ctx context.Context, from io.Reader) Imported {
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
	jobs := make(chan job, ImportParallel)
	for range ImportParallel {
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
	lines := Lines(from)
	n, tooMany := 0, false
	for ctx.Err() == nil && lines.Scan() {
		if tooMany = n == ImportLinesMax; tooMany {
			break
		}
		n++
		if len(lines.Bytes()) > LineBytesMax {
			i.reject(n, fmt.Errorf("the line is too long; it may have at most %d bytes", LineBytesMax))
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
		i.broken = true
	case err != nil:
		i.broken = true
		i.reject(n+1, err)
	case tooMany:
		i.reject(n+1, fmt.Errorf("%w, %d; put the remaining lines into another file", errTooManyLines, ImportLinesMax))
	}
	return Imported{
		Imported: i.imported, Failed: i.errors.Count, Errors: i.errors.Texts(),
		Warned: i.warnings.Count, Warnings: i.warnings.Texts(), OldHashes: i.oldHashes,
	}
}

// Lines returns the lines of an import. Of a line with more than LineBytesMax bytes, it returns only the beginning, which
// is longer than that, too.
func Lines(from io.Reader) *bufio.Scanner { return record.Lines(from, LineBytesMax) }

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

func (i *importJob) line(n int, text []byte) {
	cmd, err := i.parse(text, i.dry)
	var warnings []error
	if err == nil {
		warnings = i.warningsOf(cmd) // while the old record is there
		err = i.commit(cmd)
	}
	if err != nil {
		i.reject(n, err)
	} else {
		i.accept(n, cmd, warnings)
	}
}

func (i *importJob) commit(cmd *journal.Command) error {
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
	case verdict == journal.KeyConflict && put != nil:
		return fmt.Errorf("customer %d: another customer has one of these IBANs for another account number; correct it, or first import that customer without it", put.Id)
	case verdict == journal.BadCommand && put.GetOldHash():
		return fmt.Errorf("customer %d: this passwordHash needs this version of netbank on all nodes; finish the upgrade and import the line again", put.Id)
	case verdict == journal.BadCommand && put.GetPerson() == command.Person_PERSON_OTHER:
		return fmt.Errorf(`customer %d: "samePerson":false needs this version of netbank on all coordinators; finish the upgrade and import the line again`, put.Id)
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
