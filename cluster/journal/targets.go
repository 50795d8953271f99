package journal

import (
	"fmt"

	"netbank/cluster/journal/command"
)

// Lever is a setting that operators change and the leader carries out. The numbers are in the log.
type Lever uint8

// The settings.
const (
	LeverWorkers Lever = iota + 1 // number of workers that the provider runs, 0 to Limits.Nodes
	LeverLevel                    // level of the gate's ceiling, LevelNormal to LevelEmergency
)

func (l Lever) String() string {
	switch l {
	case LeverWorkers:
		return "workers"
	case LeverLevel:
		return "level"
	}
	return fmt.Sprintf("lever(%d)", uint8(l))
}

// The levels of the gate's ceiling. Higher levels open reserves. The number of seats for each level is in the leader's
// configuration.
const (
	LevelNormal    = iota
	LevelReserve   // capacity that a bank keeps above the average load
	LevelEmergency // what the core can sustain for hours, but not for days
)

// Wish is a target: the value that an operator wants for a setting.
type Wish struct {
	Number   uint64 // the setting's fence when the target was made; 0 if there is no target
	Value    uint32
	Until    Millis // when the setting returns to its base; 0 if the target has no end
	At       Millis // when it was made
	Reason   string
	Operator string // empty if the setting returned to its base automatically
	Approver string // the second operator, who agreed; empty if none was needed or none has agreed yet
}

// Wanted holds the targets of one setting.
type Wanted struct {
	// Fence is incremented by each change. A PutWish must name the fence that its operator has seen. So if two
	// operators act on the same state, the second is refused, and a late command of a deposed leader has no effect.
	Fence   uint64
	Base    uint32 // the value to which the setting returns when a target ends
	Now     Wish   // the target in force; with Number 0 there never was one, and the leader leaves the setting alone
	Pending Wish   // the target that waits for a second operator; with Number 0 there is none
	Floor   uint32 // the least value that the active plan and the campaigns need
}

// Effective returns the targets with the value in force, and the base, raised to the floor.
func (w Wanted) Effective() Wanted {
	w.Now.Value, w.Base = max(w.Now.Value, w.Floor), max(w.Base, w.Floor)
	return w
}

// Wishes holds the targets of all settings. It is immutable: each change creates a new one with the next version.
type Wishes struct {
	Version uint64
	Workers Wanted
	Level   Wanted
}

// Wishes returns the present targets of the settings.
func (m *Machine) Wishes() *Wishes { return m.targets }

// settingOf returns the setting that a command names, or 0 if it does not exist.
func settingOf(l command.Lever) Lever {
	if l == command.Lever_LEVER_WORKERS || l == command.Lever_LEVER_LEVEL {
		return Lever(l)
	}
	return 0
}

// Of returns the state of a setting, or nil if it does not exist.
func (w *Wishes) Of(l Lever) *Wanted {
	switch l {
	case LeverWorkers:
		return &w.Workers
	case LeverLevel:
		return &w.Level
	}
	return nil
}

// Due returns the time when LapseWishes will next have something to do, or 0 if never.
func (w *Wishes) Due(l Limits) (due Millis) {
	earliest := func(at Millis) {
		if at > 0 && (due == 0 || at < due) {
			due = at
		}
	}
	for _, v := range [...]*Wanted{&w.Workers, &w.Level} {
		earliest(v.Now.Until)
		if v.Pending.Number > 0 {
			earliest(v.Pending.ends(l))
		}
	}
	return due
}

// ends returns the time at which a pending target is dropped.
func (w *Wish) ends(l Limits) Millis {
	if w.Until > 0 {
		return min(w.Until, w.At+l.WishPending)
	}
	return w.At + l.WishPending
}

// editTargets replaces the targets by a copy with the next version, and returns the copy for writing.
func (m *Machine) editTargets() *Wishes {
	next := *m.targets
	next.Version++
	m.targets = &next
	return &next
}

// signed reports whether a change has a valid reason and operator's name.
func (m *Machine) signed(reason, operator string) bool {
	return readable(reason, 1, m.limits.ReasonRunes) && readable(operator, 1, m.limits.OperatorRunes)
}

// highest returns the largest value of a setting.
func (m *Machine) highest(l Lever) uint32 {
	if l == LeverLevel {
		return LevelEmergency
	}
	return uint32(m.limits.Nodes)
}

func (m *Machine) putWish(c *command.PutWish, out *Result) {
	lever, until := settingOf(c.GetLever()), Millis(c.GetUntilMs())
	now := m.targets.Of(lever)
	switch {
	case now == nil || c.Value > m.highest(lever) || c.Base > m.highest(lever) || !m.signed(c.Reason, c.Operator) ||
		until != 0 && (until <= m.now || until > m.now+m.limits.WishFor+m.limits.ClockSlack):
		out.Verdict = BadCommand
		return
	case c.Fence != now.Fence:
		out.Verdict = NotAllowed
		return
	}
	m.supersede(lever.String())
	next := m.editTargets().Of(lever)
	next.Fence = m.numberAfter(next.Fence)
	if next.Now.Number == 0 {
		next.Base = c.Base
	}
	wish := Wish{Number: next.Fence, Value: c.Value, Until: until, At: m.now, Reason: string([]byte(c.Reason)), Operator: string([]byte(c.Operator))}
	// Automatic expansion, whose base is the present number, may keep and remove workers by itself. So may a restore,
	// whose request nobody could approve.
	byNetbank := c.Operator == NameAutomatic || c.Operator == NameRestore && m.version >= VersionDecisions
	if c.Approval || (!byNetbank || c.Value > c.Base) && m.needsApproval(false) {
		next.Pending = wish
		m.assignNumber(lever.String())
		m.audit(auditEventOf(lever, VerbProposed, next.standing(), &wish))
		return
	}
	m.enforce(lever, next, wish)
}

// standing returns the setting's value.
func (w *Wanted) standing() uint32 {
	if w.Now.Number == 0 {
		return w.Base
	}
	return w.Now.Value
}

// enforce puts a target into force. A target without an end becomes the base to which later targets return.
func (m *Machine) enforce(lever Lever, next *Wanted, wish Wish) {
	m.audit(auditEventOf(lever, "", next.standing(), &wish))
	next.Now, next.Pending = wish, Wish{}
	if wish.Until == 0 {
		next.Base = wish.Value
	}
}

func (m *Machine) approveWish(c *command.ApproveWish, out *Result) {
	lever := settingOf(c.GetLever())
	now := m.targets.Of(lever)
	switch {
	case now == nil || !readable(c.Operator, 1, m.limits.OperatorRunes):
		out.Verdict = BadCommand
	case c.Number == 0 || now.Pending.Number != c.Number || now.Pending.ends(m.limits) <= m.now:
		out.Verdict = NotFound
	case !m.mayApprove(now.Pending.Operator, now.Pending.At, c.Operator):
		out.Verdict = NotAllowed
	default:
		next := m.editTargets().Of(lever)
		next.Fence = m.numberAfter(next.Fence)
		wish := next.Pending
		wish.Approver = string([]byte(c.Operator))
		m.enforce(lever, next, wish)
	}
}

// lapseWishes ends the targets whose time is over, by the journal's time.
func (m *Machine) lapseWishes(*command.LapseWishes, *Result) {
	if due := m.targets.Due(m.limits); due == 0 || due > m.now {
		return
	}
	all := m.editTargets()
	for _, lever := range [...]Lever{LeverWorkers, LeverLevel} {
		next := all.Of(lever)
		if next.Pending.Number > 0 && next.Pending.ends(m.limits) <= m.now {
			next.Fence = m.numberAfter(next.Fence)
			m.audit(auditEventOf(lever, VerbDropped, next.standing(), &next.Pending))
			next.Pending = Wish{}
		}
		if next.Now.Until > 0 && next.Now.Until <= m.now {
			next.Fence = m.numberAfter(next.Fence)
			back := Wish{Number: next.Fence, Value: next.Base, At: m.now}
			m.audit(auditEventOf(lever, VerbLapsed, next.standing(), &back))
			next.Now = back
		}
	}
}
