package session

import (
	"errors"
	"testing"

	"netbank/cluster/journal"
)

func TestSentCode_IsCheckedFromItsTokenAlone(t *testing.T) {
	onTheJournal(t, func(t *testing.T, b *bank, node func() *Store) {
		s := node()
		b.withPhone()
		session := signedIn(t, s).Session
		consent := resealed(t, s, session, seen)
		m, err := s.RequestCode(session, &consent, soon())
		if err != nil {
			t.Fatal(err)
		}
		consent = resealed(t, s, session, consent)
		if _, err := s.CheckSentCode(session, consent.Subject(), &consent.Bond, m.Digits, soon()); err != nil {
			t.Errorf("the code from the token alone: %v", err)
		}
		b.withNumber("+8613800004321")
		if _, err := s.CheckSentCode(session, consent.Subject(), &consent.Bond, m.Digits, soon()); !errors.Is(err, ErrUsed) {
			t.Errorf("the code from the token alone, with another telephone: %v", err)
		}
	})
}

func TestCodeState_TrustsTheTokenOnlyWhileTheJournalLags(t *testing.T) {
	onTheJournal(t, func(t *testing.T, b *bank, node func() *Store) {
		s := node()
		b.withPhone()
		session := signedIn(t, s).Session
		have, _ := s.Factors(session)
		consent := resealed(t, s, session, seen)
		m, err := s.RequestCode(session, &consent, soon())
		if err != nil {
			t.Fatal(err)
		}
		consent = resealed(t, s, session, consent)
		if state := s.CodeState(session, &have, &consent); !state.Valid || state.MessageID != m.ID {
			t.Errorf("before the journal shows the code: %+v", state)
		}
		have.codes.Sent = []journal.SentCode{{Subject: consent.Subject(), First: b.Now(), Last: b.Now(), Messages: 1}}
		if s.CodeState(session, &have, &consent).Valid {
			t.Error("a used code is valid")
		}
	})
}
