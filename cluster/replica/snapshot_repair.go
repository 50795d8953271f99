package replica

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"
)

// The pause after an attempt to replace a damaged snapshot doubles, because each attempt may read the whole store.
const (
	repairPauseMin = time.Second
	repairPauseMax = time.Hour
)

// snapshotDamage is why a snapshot could not be read for another node. That snapshot is not sent again.
type snapshotDamage struct {
	id  string
	err error
}

// Read implements io.Reader. Only the sender can tell damage on its disk from damage on the way, so it records it.
func (o *openedSnapshot) Read(p []byte) (int, error) {
	n, err := o.streamReader.Read(p)
	if err != nil && err != io.EOF {
		o.from.damage.Store(&snapshotDamage{o.manifest.Meta.ID, fmt.Errorf("%s: %w", o.dir, err)})
		o.from.requestRepair()
	}
	return n, err
}

func (s *snapshots) requestRepair() {
	select {
	case s.repairDue <- struct{}{}:
	default:
	}
}

func (s *snapshots) knownDamage() error {
	if d := s.damage.Load(); d != nil {
		return d.err
	}
	return nil
}

// runSnapshotRepair replaces damaged snapshots until Close.
func (r *Replica) runSnapshotRepair() {
	for pause := repairPauseMin; ; pause = min(2*pause, repairPauseMax) {
		select {
		case <-r.stop:
			return
		case <-r.snapshots.repairDue:
		}
		damage := r.snapshots.damage.Load()
		if damage == nil {
			continue // it was reported twice
		}
		if err := r.replaceSnapshot(damage.id); err != nil {
			r.cfg.Logger.Error("the newest snapshot is damaged and cannot be replaced", "damage", damage.err, "error", err, "retry_after", pause)
			r.snapshots.requestRepair()
		} else {
			r.cfg.Logger.Error("the newest snapshot is damaged and has been replaced", "damage", damage.err)
			r.snapshots.damage.CompareAndSwap(damage, nil)
		}
		select {
		case <-r.stop:
			return
		case <-time.After(pause):
		}
	}
}

// replaceSnapshot takes a snapshot in place of a damaged one, unless the damage is in a table that the store still uses. The
// new snapshot would link that table too, and displace the older one, from which the next start may recover.
func (r *Replica) replaceSnapshot(id string) error {
	r.snapshots.mu.Lock()
	newest := r.snapshots.kept[0]
	r.snapshots.mu.Unlock()
	r.machine.mu.RLock()
	store := r.machine.store.path
	r.machine.mu.RUnlock()
	dir := filepath.Join(r.snapshots.path, newest.Meta.ID)
	for _, f := range newest.Files {
		if !sameFile(filepath.Join(dir, f.Name), filepath.Join(store, filepath.Base(f.Name))) {
			continue
		}
		if err := cmp.Or(stopError(r.stop), verifyFile(dir, f)); err != nil {
			return fmt.Errorf("replica: check the store of finished payments: %w", err)
		}
	}
	if newest.Meta.ID != id {
		return nil // another one was taken in the meantime
	}
	if err := r.roomForSnapshot(); err != nil {
		return err
	}
	return r.takeSnapshot()
}

func sameFile(a, b string) bool {
	first, errFirst := os.Stat(a)
	second, errSecond := os.Stat(b)
	return errFirst == nil && errSecond == nil && os.SameFile(first, second)
}
