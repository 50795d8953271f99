package agent

import (
	"errors"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"netbank/cluster/peer"
	"netbank/cluster/phrase"
	"netbank/frontend/ops"
	"netbank/internal/archive"
	"netbank/internal/health"
)

// checkArchive looks at a directory. The node itself finds out whether it is shared.
func (k *checker) checkArchive() {
	if location := k.config.Archive; location == "" || strings.Contains(location, "://") || k.config.Role == peer.Worker.String() {
		return
	} else if _, err := os.Stat(location); err != nil {
		k.add(SeverityWarning, "--archive: %v; the node starts, and creates it if it can, but it must be storage that all coordinators share", err)
	}
}

// lagMax is the lag of the archive from which the status warns.
const lagMax = 5 * time.Second

// openArchive makes a coordinator's writer, if there is an archive.
func (a *Agent) openArchive() error {
	c, opened := &a.config, a.fence.archive
	if opened == nil || a.node.Worker() {
		return nil
	}
	a.archivePlace = opened.String()
	var node archive.Node = a.node
	if c.Lab.Archived != nil {
		node = c.Lab.Archived(node)
	}
	a.archive = archive.NewWriter(opened, archive.Config{
		Node: node, Feed: a.feed, DataDir: c.DataDir, Program: c.Version,
		SnapshotEvery: c.ArchiveSnapshotEvery, SnapshotChange: c.ArchiveSnapshotChange, Keep: c.ArchiveKeep, KeepEvents: c.ArchiveEventsKeep,
		SealedUnder: a.sealedUnder, Logger: a.logger,
	})
	lag := prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "netbank_archive_lag_seconds", Help: "How much a restore from the archive would lack now. 0 unless this node leads.",
	}, func() float64 { return a.archive.Status().Lag.Seconds() })
	failing := prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "netbank_archive_failing", Help: "1 if this leader cannot write or prune the archive, or if this follower does not see what the leader writes.",
	}, func() float64 {
		if a.archive.Status().Err != nil {
			return 1
		}
		return 0
	})
	return errors.Join(a.registry.Register(lag), a.registry.Register(failing))
}

// archiveStatus is ops.Config.ArchiveStatus.
func (a *Agent) archiveStatus() *ops.ArchiveStatus {
	if a.archive == nil {
		return nil
	}
	s := a.archive.Status()
	out := &ops.ArchiveStatus{Location: a.archivePlace, Generation: s.Generation, Reaches: s.Reaches, LagMillis: s.Lag.Milliseconds(), Keys: s.Keys}
	if s.Err != nil {
		out.Problem = s.Err.Error()
	}
	return out
}

// archiveConditions says what is wrong with the archive at this node.
func (a *Agent) archiveConditions() (all []health.Condition) {
	if a.archive == nil {
		return nil
	}
	s := a.archive.Status()
	switch {
	case s.Err != nil && s.Leading:
		all = append(all, health.New("node.archive.failing", "error", phrase.Quote(s.Err)))
	case s.Err != nil:
		all = append(all, health.New("node.archive.unseen", "error", phrase.Quote(s.Err)))
	}
	switch {
	case s.Lag <= lagMax:
	case s.Reaches.IsZero():
		all = append(all, health.New("node.archive.nothing"))
	default:
		all = append(all, health.New("node.archive.behind", "time", s.Reaches))
	}
	if lost := without(s.Keys, a.key.IDs()); len(lost) > 0 {
		all = append(all, health.New("node.archive.key-missing", "keys", strings.Join(lost, ", ")))
	}
	if s.SharesDisk {
		all = append(all, health.New("node.archive.same-disk", "place", a.archivePlace))
	}
	return all
}

// archiveKeepsKeys returns why old key-encryption keys must stay although no secret needs them; nil: they need not.
func (a *Agent) archiveKeepsKeys() *phrase.Phrase {
	if a.archive == nil {
		return nil
	}
	s := a.archive.Status()
	switch old := strings.Join(without(s.Keys, []string{a.key.Seals()}), ", "); {
	case s.Keys == nil:
		return phrase.New("node.rekey.archive-unknown")
	case old == "":
		return nil
	case len(s.Ended) > 0:
		return phrase.New("node.rekey.archive-ended", "key", a.key.Seals(), "keys", old, "folders", strings.Join(s.Ended, ", "))
	default:
		return phrase.New("node.rekey.archive", "key", a.key.Seals(), "keys", old)
	}
}

func without(all, some []string) []string {
	return slices.DeleteFunc(slices.Clone(all), func(s string) bool { return slices.Contains(some, s) })
}
