package replica

import (
	"errors"
	"os"
	"slices"

	"netbank/cluster/journal"
)

// Protections says what a replay has taken over from the entries that it left out. See journal.Machine.KeepProtections.
type Protections struct {
	Found  []journal.LaterProtection `json:"found"`
	ReadTo journal.Millis            `json:"readToMs"`         // the time of the latest state that was read
	Unread []string                  `json:"unread,omitempty"` // why some may be missing
}

// keepProtections lets build make a later state, and takes over its protections. Damage is only noted, because going back to
// an earlier time is the remedy for it.
func (r *replay) keepProtections(build func(later *replay) error) (err error) {
	later := &replay{ctx: r.ctx, cfg: ReplayConfig{Scratch: r.cfg.Scratch, Logger: r.cfg.Logger}, fatal: r.fatal}
	if later.dir, err = os.MkdirTemp(r.dir, "later-"); err != nil {
		return r.unwritable(err)
	}
	defer os.RemoveAll(later.dir)
	if r.Protections == nil {
		r.Protections = &Protections{Found: []journal.LaterProtection{}, ReadTo: r.machine.Now()}
	}
	p := r.Protections
	err = build(later)
	if later.store != nil {
		defer later.store.close()
	}
	if errors.Is(err, ErrScratch) || r.ctx.Err() != nil {
		return err
	} else if err != nil {
		p.Unread = append(p.Unread, err.Error())
	}
	if !later.loaded || later.machine.Now() < r.machine.Now() {
		return nil
	}
	listed := make(map[journal.LaterProtection]bool) // from another later state
	for _, one := range p.Found {
		listed[one] = true
	}
	r.store.begin()
	found := r.machine.KeepProtections(later.machine, r.cfg.Undo)
	p.Found = append(p.Found, slices.DeleteFunc(found, func(one journal.LaterProtection) bool { return listed[one] })...)
	p.ReadTo = max(p.ReadTo, later.machine.Now())
	return errors.Join(r.store.commit(), r.machine.Err(), later.machine.Err())
}
