package ops

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/cluster/phrase"
	"netbank/frontend/ops/internal/api"
)

// Backup is a backup that is being sent.
type Backup interface {
	io.WriterTo
	Size() int64 // bytes that WriteTo writes
	Close() error
}

// backup sends a backup of this node, and records when.
func (p *port) backup(w http.ResponseWriter, r *http.Request) {
	if p.sendBackup(w, r) {
		_ = http.NewResponseController(w).Flush() // a backup needs no leader, so its end must not wait for one
		p.noteBackup()
	}
}

// sendBackup reports whether it has sent a whole backup. If it fails after the status has been sent, it cuts the
// connection, so that the receiver notices missing bytes.
func (p *port) sendBackup(w http.ResponseWriter, r *http.Request) bool {
	if p.Backup == nil {
		fail(w, p.noJournal("subject.backup"))
		return false
	}
	began := time.Now()
	p.audit(r, "backup", "begun")
	b, err := p.Backup()
	if err != nil {
		p.audit(r, "backup", "failed", "error", err)
		if errors.Is(err, cluster.ErrWorker) {
			fail(w, p.noJournal("subject.backup"))
			return false
		}
		fail(w, backupProblem(err))
		return false
	}
	defer func() {
		if err := b.Close(); err != nil {
			p.Logger.Error("ops: temporary files of a backup could not be removed; the next start of the node removes them", "error", err)
		}
	}()
	w.Header().Set("Content-Type", "application/octet-stream")
	w.Header().Set("Content-Disposition", fmt.Sprintf("attachment; filename=\"netbank-%s.backup\"", began.UTC().Format("20060102T150405Z")))
	w.Header().Set("Content-Length", strconv.FormatInt(b.Size(), 10))
	n, err := b.WriteTo(newDeadlineWriter(w))
	if err != nil {
		p.audit(r, "backup", "failed", "bytes", n, "of", b.Size(), "error", err)
		panic(http.ErrAbortHandler)
	}
	p.audit(r, "backup", "done", "bytes", n, "took", time.Since(began))
	return true
}

// noteBackup records the time of a backup in the journal, from which every coordinator reports it as a metric.
func (p *port) noteBackup() {
	_, err := p.submit(&journal.Command{Body: &command.Command_NoteBackup{NoteBackup: &command.NoteBackup{}}}, nil)
	if err != nil {
		p.Logger.Warn("ops: a backup was sent, but its time could not be recorded in the journal", "error", err)
	}
}

// backupProblem says why a backup could not begin. Details of the disk error are only in the log.
func backupProblem(err error) *problem {
	switch {
	case errors.Is(err, cluster.ErrBackupRuns):
		return api.NewProblem(http.StatusConflict, "backup-runs", "problem.backup-runs")
	case errors.Is(err, cluster.ErrBackupRoom):
		detail, remedy, _ := strings.Cut(explainError(err).Text, "; ")
		return api.ProblemOf(http.StatusInsufficientStorage, "no-room", phrase.Untranslated(detail), phrase.Untranslated(remedy))
	case errors.Is(err, cluster.ErrNotApplied):
		return api.NewProblem(http.StatusConflict, "no-leader-yet", "problem.log-not-applied")
	case errors.Is(err, cluster.ErrNoJournal):
		return api.NewProblem(http.StatusNotFound, "no-journal", "problem.journal-empty")
	}
	return api.NewProblem(http.StatusInternalServerError, "backup", "problem.backup-failed")
}
