package journal

import (
	"encoding/binary"
	"math"
)

// writeTargets writes nothing if no operator ever did anything, so that earlier versions can read the snapshot.
func writeTargets(w *snapshotWriter, wishes *Wishes, acts []Act) {
	var b []byte
	if wishes.Version > 0 {
		b = binary.AppendUvarint(b, wishes.Version)
		for _, v := range [...]*Wanted{&wishes.Workers, &wishes.Level} {
			b = binary.AppendUvarint(b, v.Fence)
			b = binary.AppendUvarint(b, uint64(v.Base))
			b = appendTarget(appendTarget(b, &v.Now), &v.Pending)
		}
		w.record(kindTargets, b)
	}
	for i := range acts {
		a := &acts[i]
		b = b[:0]
		for _, v := range [...]uint64{a.Number, uint64(a.At), uint64(a.Node), uint64(a.From), uint64(a.To), uint64(a.Until)} {
			b = binary.AppendUvarint(b, v)
		}
		for _, text := range [...]string{a.Verb, a.Operator, a.Approver, a.Reason, a.Detail} {
			b = appendText(b, text)
		}
		w.record(kindAuditEvent, b)
	}
}

func appendTarget(to []byte, w *Wish) []byte {
	for _, v := range [...]uint64{w.Number, uint64(w.Value), uint64(w.Until), uint64(w.At)} {
		to = binary.AppendUvarint(to, v)
	}
	return appendText(appendText(appendText(to, w.Reason), w.Operator), w.Approver)
}

func (t *tables) readTargets(p *parser) bool {
	w := &Wishes{Version: p.uint()}
	once := t.targets.Version == 0 && w.Version > 0
	ok := true
	for _, v := range [...]*Wanted{&w.Workers, &w.Level} {
		v.Fence, v.Base = p.uint(), uint32(p.atMost(math.MaxUint32))
		readTarget(p, &v.Now)
		readTarget(p, &v.Pending)
		ok = ok && v.Now.Number <= v.Fence && v.Pending.Number <= v.Fence
	}
	t.targets = w
	return once && ok
}

func readTarget(p *parser, w *Wish) {
	w.Number, w.Value = p.uint(), uint32(p.atMost(math.MaxUint32))
	w.Until, w.At = p.millis(), p.millis()
	w.Reason, w.Operator, w.Approver = p.string(), p.string(), p.string()
}

func (t *tables) readAuditEvent(p *parser) bool {
	var a Act
	a.Number, a.At = p.uint(), p.millis()
	a.Node, a.From, a.To = NodeID(p.atMost(math.MaxUint32)), uint32(p.atMost(math.MaxUint32)), uint32(p.atMost(math.MaxUint32))
	a.Until = p.millis()
	for _, text := range [...]*string{&a.Verb, &a.Operator, &a.Approver, &a.Reason, &a.Detail} {
		*text = p.string()
	}
	if n := len(t.auditLog); a.Number == 0 || n > 0 && t.auditLog[n-1].Number >= a.Number { // a restore skips numbers
		return false
	}
	t.auditLog = append(t.auditLog, a)
	return true
}
