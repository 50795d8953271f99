package corelink

import (
	"encoding/binary"
	"errors"
	"slices"
	"strings"
	"testing"

	coreadapter "netbank/core-adapter"
)

func TestARejectMessageEndsOnlyItsOwnCall(t *testing.T) {
	bubble(t, func(t *testing.T) {
		l, s := open(t, nil)
		p := s.peer()
		good := debiting(t, l, 1)
		first := p.read()
		bad := debiting(t, l, 2)
		original, err := p.read().AppendTo(nil)
		must(t, err)
		body := slices.Concat([]byte("\x0010045"), original[2:])
		reject := append(binary.BigEndian.AppendUint16(nil, uint16(len(body))), body...)
		p.write(reject)
		a := bad()
		if a.Word != coreadapter.InDoubt || a.Code() != codeRejected || !errors.Is(a.Err, coreadapter.ErrRejected) ||
			!strings.Contains(a.Err.Error(), "10045") {
			t.Errorf("the rejected debit: %+v", a)
		}
		p.write(reject) // nobody waits for it any more
		p.answer(first, "00", nil)
		if a := good(); a.Word != coreadapter.Approved || l.Stats().Lost != 0 {
			t.Errorf("the other debit: %+v; %+v", a, l.Stats())
		}
		if log := s.logged(); !strings.Contains(log, "reference=010000000002 rejectCode=10045") || strings.Contains(log, testAccount) {
			t.Errorf("the log: %s", log)
		}
	})
}
