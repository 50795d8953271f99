//go:build slow

package journal

import (
	"maps"
	"testing"

	"pgregory.net/rapid"

	"netbank/cluster/journal/command"
)

// A sent code confirms once what it was sent for, while it is the newest for that. A passkey confirms while it is enrolled
// and its counter advances.
func TestDynamicLinking_InRandomHistories(t *testing.T) {
	type use struct {
		who     uint64
		subject string
	}
	type code struct {
		number int64
		until  Millis
	}
	type passkey struct {
		who        uint64
		credential string
	}
	confirmed := 0
	checkUntil(t, &confirmed, 3, func(t *rapid.T) {
		newest, counters := map[use]code{}, map[passkey]uint32{}
		walkFor(t, newSmall(), 600, generatedPayments, func(s step) {
			if s.result.Verdict != Done {
				return
			}
			who, subject, proof := proofIn(s.cmd)
			switch proof.GetFactor() {
			case command.Factor_FACTOR_MESSAGE:
				if sent := newest[use{who, string(subject)}]; sent.number != proof.Step || s.clicked() >= sent.until {
					t.Fatalf("%v was done with another code than %+v", s.cmd, sent)
				}
				delete(newest, use{who, string(subject)})
				confirmed++
			case command.Factor_FACTOR_PASSKEY:
				key := passkey{who, string(proof.Credential)}
				if last, enrolled := counters[key]; !enrolled || proof.SignCount <= last && proof.SignCount+last != 0 {
					t.Fatalf("%v was done; enrolled: %v, counter %d", s.cmd, enrolled, last)
				}
				counters[key] = proof.SignCount
				confirmed++
			}
			if c := s.cmd.GetSendCode(); c != nil && !c.Again {
				newest[use{c.Customer, string(c.Subject)}] = code{c.Number, s.m.Now() + CodeFor}
			}
			if c := s.cmd.GetPutPasskey(); c != nil {
				counters[passkey{c.Customer, string(c.Credential)}] = c.SignCount
			}
			if c := s.cmd.GetDropPasskey(); c != nil {
				delete(counters, passkey{c.Customer, string(c.Credential)})
			}
			if c := s.cmd.GetResetFactors(); c != nil {
				maps.DeleteFunc(newest, func(u use, _ code) bool { return u.who == c.Customer })
				maps.DeleteFunc(counters, func(k passkey, _ uint32) bool { return k.who == c.Customer })
			}
		})
	})
}
