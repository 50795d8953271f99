package api

import (
	"fmt"
	"time"

	"netbank/cluster/expiry"
	"netbank/cluster/phrase"
	"netbank/cluster/verdict"
	"netbank/frontend/money"
	"netbank/internal/health"
)

// Status is the answer of GET /api/v1/status, and what `netbank status` prints.
type Status struct {
	Ready         bool          `json:"ready"`            // customers may be sent here
	Verdict       string        `json:"verdict"`          // are payments getting through? in one sentence
	Advice        []string      `json:"advice"`           // what to look at, and what to do
	Health        *Health       `json:"health,omitempty"` // the verdict on the whole cluster; missing: the node has no monitor
	Checks        []Checked     `json:"checks"`
	Version       string        `json:"version,omitempty"`
	Cluster       *Members      `json:"cluster,omitempty"` // missing: the node did not answer in time
	Node          uint32        `json:"node"`
	Role          string        `json:"role"` // leader, starting, follower or worker
	Term          uint64        `json:"term"`
	Applied       uint64        `json:"applied"` // index of the last journal entry applied
	Stamp         time.Time     `json:"stamp"`   // the journal's time
	Seats         int           `json:"seats"`   // calls inside the core
	Limit         int           `json:"limit"`
	LimitReason   string        `json:"limitReason,omitempty"` // why it has last moved; missing: it is fixed
	Stalled       bool          `json:"stalled"`
	Open          int           `json:"open"`                 // payments not yet final
	InDoubt       uint64        `json:"inDoubt"`              // in doubt or being reversed
	LeftInDoubt   uint64        `json:"leftInDoubt,omitzero"` // those of InDoubt that a restore or restart has left, about which the core is not asked
	Obstacle      string        `json:"obstacle,omitempty"`   // the core's last answer that left a payment in doubt; only on the leader
	Outbox        int           `json:"outbox"`               // notifications not yet delivered
	Disagreements int           `json:"disagreements"`        // open ones: answers of the core that contradict a payment's final state
	Waiting       int           `json:"waiting"`              // calls waiting for the journal
	Core          CoreStatus    `json:"core"`                 // this node's own connection
	CutOff        []uint32      `json:"cutOff,omitempty"`     // other nodes that cannot reach the core; only on the leader
	Reads         *ReadsStatus  `json:"reads,omitempty"`      // of a worker
	Bottleneck    *Limit        `json:"bottleneck,omitempty"` // only on the leader
	Clock         ClockStatus   `json:"clock"`
	Disk          *DiskStatus   `json:"disk,omitempty"` // missing: a worker, or not measured yet
	Classes       []ClassStatus `json:"classes"`
	Line          *LineStatus   `json:"line,omitempty"` // missing: there is none
	// Restored is the time of the backup from which the bank was restored, until it has been reconciled.
	Restored  *time.Time `json:"restored,omitempty"`
	Proposals []Proposal `json:"proposals,omitempty"` // decisions about payments that wait for a second operator
	Storage   *Storage   `json:"storage,omitempty"`   // missing: a worker
	Mandates  int        `json:"mandates,omitempty"`  // in force
	Upgrade   *Upgrade   `json:"upgrade,omitempty"`   // missing: this node knows of no old one
	// Backlog is missing if no accepted payment waits, unless the archive keeps confirmations from being accepted.
	Backlog *BacklogStatus `json:"backlog,omitempty"`
	// Archive is as the leader knows it, if FiguresFrom is set. Missing: there is none.
	Archive *ArchiveStatus `json:"archive,omitempty"`
	// Drill says that the node was restored for practice, and is not the bank.
	Drill bool `json:"drill,omitempty"`
	// Expiring is what ends within 30 days in the whole cluster, the earliest first.
	Expiring []expiry.Item `json:"expiring,omitempty"`
	// OldHashes is the number of customers whose password still has the hash of another system.
	OldHashes int `json:"oldHashes,omitempty"`
	// OutboxLagSeconds is how long the oldest webhook has waited at the leader for its first attempt.
	OutboxLagSeconds int `json:"outboxLagSeconds,omitempty"`
	// NoLimits says that the bank has set no limit on payments.
	NoLimits bool `json:"noLimits,omitempty"`
	// NoImportApproval says that one operator can widen access by an import.
	NoImportApproval bool `json:"noImportApproval,omitempty"`
	// NoNewRecordApproval says that one operator can add a customer or a partner.
	NoNewRecordApproval bool `json:"noNewRecordApproval,omitempty"`
	// ReferenceRange is the range of new references at the core.
	ReferenceRange int `json:"referenceRange,omitempty"`
	// FiguresFrom is the leader, if another node was asked and has got the figures that only the leader has.
	FiguresFrom uint32 `json:"figuresFrom,omitempty"`
	// LeaderAdvice is the part of Advice that the leader gives for the whole cluster.
	LeaderAdvice []string `json:"leaderAdvice,omitempty"`

	// Conditions is all that needs attention, warnings first. It includes Advice and that of Cluster.
	Conditions []health.Condition `json:"conditions,omitzero"`
	// VerdictScope says which matters more now: Verdict, on this node, or Health, on the cluster.
	VerdictScope health.Scope `json:"verdictScope,omitempty"`
	// VerdictLevel is that of Verdict, which is about this node too.
	VerdictLevel        verdict.Level    `json:"verdictLevel,omitempty"`
	VerdictPhrase       *phrase.Phrase   `json:"verdictPhrase,omitempty"`
	AdvicePhrases       []*phrase.Phrase `json:"advicePhrases,omitempty"`
	LeaderAdvicePhrases []*phrase.Phrase `json:"leaderAdvicePhrases,omitempty"`
	ObstaclePhrase      *phrase.Phrase   `json:"obstaclePhrase,omitempty"`
}

// ArchiveStatus says how far the archive reaches.
type ArchiveStatus struct {
	Location   string    `json:"location"`
	Generation string    `json:"generation,omitempty"`
	Reaches    time.Time `json:"reaches,omitzero"`    // a restore has all that was committed until then; missing: nothing yet
	LagMillis  int64     `json:"lagMillis,omitempty"` // how long ago that is; only from the leader
	Keys       []string  `json:"keys,omitempty"`      // the key-encryption keys that its parts need; only from the leader
	Problem    string    `json:"problem,omitempty"`
}

// LineStatus is the state of the waiting room.
type LineStatus struct {
	Closed    bool       `json:"closed"`              // new customers wait
	Waiting   int        `json:"waiting"`             // customers in line
	There     *int       `json:"there,omitempty"`     // those of them who have looked at their place lately; only on the leader, if it knows
	Watermark *time.Time `json:"watermark,omitempty"` // everybody who came earlier has been called; only while closed
	PerSecond float64    `json:"perSecond"`           // customers called, recent mean
	Carried   *float64   `json:"carried,omitempty"`   // capacity in customers a second; only on the leader
	NoShows   *float64   `json:"noShows,omitempty"`   // share of those called who do not come; only on the leader
	Waits     Waits      `json:"waits"`               // of customers admitted by this node since it started

	Fair           bool `json:"fair,omitempty"`           // the line has lanes; an older journal gets them once its line is open
	WaitMaxSeconds int  `json:"waitMaxSeconds,omitempty"` // for newcomers; only while closed
	// Lanes are the longest lanes of a fair line that is closed, and then all others as one. The pointer keeps LineStatus comparable.
	Lanes *[]LaneStatus `json:"lanes,omitempty"`
}

// LaneStatus is the state of one lane, or of all that are not named.
type LaneStatus struct {
	Partner     uint32 `json:"partner,omitempty"` // missing for the others
	Name        string `json:"name,omitempty"`
	Preferred   bool   `json:"preferred,omitempty"` // for customers of the better tiers
	Waiting     int    `json:"waiting"`
	WaitSeconds *int   `json:"waitSeconds,omitempty"` // of a newcomer, at the present pace; missing if nobody can say
}

// Waits compares waiting times in the line with the range that customers were first shown.
type Waits struct {
	Inside  uint64 `json:"inside"`
	Earlier uint64 `json:"earlier"`
	Later   uint64 `json:"later"`
	Untold  uint64 `json:"untold"` // no time was shown
}

// Staying says in words how many of those who wait are still there; empty: nobody knows.
func (l *LineStatus) Staying() string {
	if l.There == nil {
		return ""
	}
	return fmt.Sprintf(" (%s still there)", money.Grouped(int64(*l.There)))
}

// Pace returns the capacity in words; empty: only the leader knows it.
func (l *LineStatus) Pace() string { return PaceOf(l).String() }

// PaceOf is the phrase of Pace.
func PaceOf(l *LineStatus) *phrase.Phrase {
	if l.Carried == nil {
		return nil
	}
	return phrase.New("advice.pace", "rate", fmt.Sprintf("%.3g", *l.Carried))
}

// Told says in words how accurate the displayed waiting times were.
func (w Waits) Told() string { return AccuracyOf(w).Text }

// AccuracyOf is the phrase of Told.
func AccuracyOf(w Waits) *phrase.Phrase {
	all := w.Inside + w.Earlier + w.Later
	if all == 0 {
		return phrase.New("advice.no-waits")
	}
	return phrase.New("advice.waits", "inside", w.Inside, "all", all, "shorter", w.Earlier, "longer", w.Later)
}

// CoreStatus says whether the core can be reached.
type CoreStatus struct {
	Reachable bool      `json:"reachable"`
	Since     time.Time `json:"since"`
	LastError string    `json:"lastError,omitempty"`
}

// ReadsStatus says from which coordinator a worker, which has no journal, reads.
type ReadsStatus struct {
	Node  uint32    `json:"node"` // 0: none can be asked
	Since time.Time `json:"since"`
}

// ClockStatus is the difference between this machine's clock and the journal's time.
type ClockStatus struct {
	DeviationMillis int64  `json:"deviationMillis"`
	Stopped         bool   `json:"stopped"` // no payments are granted because of it
	Remedy          string `json:"remedy,omitempty"`
}

// DiskStatus is the free space under the data directory.
type DiskStatus struct {
	FreeBytes int64 `json:"freeBytes"`
	LowBytes  int64 `json:"lowBytes"`            // with less, the node may soon stop
	WarnBytes int64 `json:"warnBytes,omitempty"` // a tenth of the disk
	// SnapshotError is why the last snapshot of the journal failed; empty if it succeeded.
	SnapshotError string `json:"snapshotError,omitempty"`
	// SnapshotDamage is why the node cannot send its snapshot to others; empty: no damage is known.
	SnapshotDamage string `json:"snapshotDamage,omitempty"`
	FreeInodes     uint64 `json:"freeInodes,omitempty"`
	WarnInodes     uint64 `json:"warnInodes,omitempty"` // a tenth of all; 0: the file system has no limit
}

// Free returns the free space in words.
func (d *DiskStatus) Free() string { return Megabytes(d.FreeBytes) }

// Phrases says what is wrong with the disk, and what to do.
func (d *DiskStatus) Phrases() (all []*phrase.Phrase) {
	if d == nil {
		return nil
	}
	if d.FreeBytes < d.LowBytes {
		all = append(all, phrase.New("advice.disk", "free", d.Free(), "needed", Megabytes(d.LowBytes)))
	} else if d.FreeBytes < d.WarnBytes {
		all = append(all, phrase.New("advice.disk-tenth", "free", d.Free()))
	}
	if d.FreeInodes < d.WarnInodes {
		all = append(all, phrase.New("advice.inodes", "free", money.Grouped(int64(d.FreeInodes))))
	}
	if d.SnapshotDamage != "" {
		all = append(all, phrase.New("advice.snapshot-damaged", "error", phrase.Untranslated(d.SnapshotDamage)))
	}
	if d.SnapshotError != "" {
		all = append(all, phrase.New("advice.snapshot", "error", phrase.Untranslated(d.SnapshotError)))
	}
	return all
}

func Megabytes(n int64) string { return money.Grouped(n>>20) + " MB" }

// ClassStatus is the state of one class of calls at the gate.
type ClassStatus struct {
	Class   string `json:"class"`
	Queued  int    `json:"queued"`
	Inside  int    `json:"inside"`
	Refused string `json:"refused,omitempty"` // the reason a new offer would get
	// WaitMillis is how long a call that comes now is expected to wait for its seat.
	WaitMillis int `json:"waitMillis,omitempty"`
}

// Well reports whether payments are getting through.
func (s *Status) Well() bool { return s.VerdictLevel == verdict.Good }

// Upgrade names the nodes whose version is too old.
type Upgrade struct {
	Old     []uint32 `json:"old,omitempty"`     // they keep new features off; a follower knows only of its leader
	Refused []uint32 `json:"refused,omitempty"` // nodes that this node turns away
}

// Advice says which nodes are to be upgraded, and why.
func (u *Upgrade) Advice() []string { return phrase.Texts(u.Phrases()) }

// Phrases is Advice for translation.
func (u *Upgrade) Phrases() (all []*phrase.Phrase) {
	if u == nil {
		return nil
	}
	if len(u.Old) > 0 {
		all = append(all, phrase.New("advice.upgrade", "nodes", NodesOf(u.Old)))
	}
	if len(u.Refused) > 0 {
		all = append(all, phrase.New("advice.upgrade-workers", "nodes", NodesOf(u.Refused)))
	}
	return all
}

// Checked is the result of one check.
type Checked struct {
	Name   string `json:"name"`
	OK     bool   `json:"ok"`
	What   string `json:"what,omitempty"`   // what is wrong
	Remedy string `json:"remedy,omitempty"` // what to do; empty when What says it

	Phrase *phrase.Phrase `json:"phrase,omitempty"` // of Problem
}

// Readiness is the answer of /readyz as JSON.
type Readiness struct {
	Ready  bool      `json:"ready"`
	Checks []Checked `json:"checks"`
}

// Problem returns what is wrong and what to do in one line; empty: nothing is wrong.
func (c Checked) Problem() string {
	switch {
	case c.OK:
		return ""
	case c.Remedy == "":
		return c.What
	}
	return c.What + "; " + c.Remedy
}

// Health is the verdict on the whole cluster, with its texts in English. Finding.Text gives other languages.
type Health struct {
	verdict.Verdict
	Text verdict.Text `json:"text"`
}

// Series is the answer of GET /api/v1/series.
type Series struct {
	StepSeconds int `json:"stepSeconds"` // 1 or 60
	// Samples are in the order of time. A period without figures, as during an election, is left out.
	Samples []verdict.Sample `json:"samples"`
	Health  *Health          `json:"health"`
}

// Monitor knows what has lately become of the payments of the whole cluster.
type Monitor interface {
	// Verdict returns the present verdict. It never waits.
	Verdict() verdict.Verdict
	// Seconds returns the samples of the last 15 minutes that began after a time, oldest first. It never waits.
	Seconds(after time.Time) []verdict.Sample
	// Minutes returns the same by the minute, for the last 24 hours. The error is cluster.ErrWorker without a journal.
	Minutes(after time.Time) ([]verdict.Sample, error)
}
