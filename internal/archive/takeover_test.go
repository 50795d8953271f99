package archive

import (
	"context"
	"os"
	"path"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"netbank/cluster"
	"netbank/cluster/journal"
)

// restoredLeader has written nothing yet, so nobody asks for its log.
type restoredLeader struct {
	elected
	at journal.Millis
}

func (l restoredLeader) LogPosition() cluster.LogPosition {
	return cluster.LogPosition{ArchiveNote: journal.ArchiveNote{Journal: oldGeneration.journal}, Generation: l.at}
}

var oldGeneration = generation{journal: 1}

// scene is an idle old bank and a restore, in virtual time.
type scene struct {
	*testing.T
	old, restored *Archive
	ahead         time.Duration // the old bank's clock
	leader        restoredLeader
}

func (s *scene) oldTime() journal.Millis { return journal.MillisOf(time.Now().Add(s.ahead)) }

func (s *scene) runOld(seconds int) {
	for range seconds {
		time.Sleep(IdleHeadEvery)
		must(0, s.old.putHead(context.Background(), oldGeneration, head{Index: 1, At: s.oldTime()}))
	}
}

func (s *scene) seeArchive() {
	s.leader.AtRestore = must(s.restored.lastWrites(s.Context(), generationAt(s.leader.LogPosition())))
}

func (s *scene) start() error {
	ctx, cancel := context.WithTimeout(s.Context(), 3*time.Second)
	defer cancel()
	return s.restored.CheckLeader(ctx, s.leader, s.leader.Takeover)
}

// unreadableHeads fails like a storage that is away.
type unreadableHeads struct{ storage }

func (u unreadableHeads) list(ctx context.Context, folder string, only listRange, progress func()) ([]object, error) {
	if path.Dir(folder) == oldGeneration.String() {
		return nil, syscall.EIO
	}
	return u.storage.list(ctx, folder, only, progress)
}

func TestTakeover(t *testing.T) {
	t.Parallel()
	const takesOver, givesWay, undecided = "", "the old bank has written", "input/output error"
	f := func(name string, ahead time.Duration, want string, afterRestore func(*scene)) {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := &scene{T: t, old: inDirectory(t), ahead: ahead}
				s.restored = reopened(s.old)
				must(0, s.old.store.prepare(true))
				s.runOld(1)
				s.leader.at = journal.MillisOf(time.Now())
				afterRestore(s)
				err := s.start()
				time.Sleep(time.Minute)
				if want != takesOver {
					wantError(t, err, want)
				} else if err != nil {
					t.Error(err)
				}
				if proof := reopened(s.restored).CheckGeneration(t.Context(), oldGeneration.String()); (proof != nil) != (want == takesOver) {
					t.Errorf("the old bank reads %v", proof)
				}
			})
		})
	}
	for _, ahead := range []time.Duration{0, 8 * time.Hour, -8 * time.Hour} {
		f("it lives", ahead, givesWay, func(s *scene) { go s.runOld(7) })
		f("it is dead", ahead, takesOver, func(*scene) { time.Sleep(time.Minute) })
		f("it is as the restore saw it", ahead, takesOver, func(s *scene) { s.seeArchive(); time.Sleep(24 * time.Hour) })
		f("it has run since the restore saw it", ahead, givesWay, func(s *scene) { s.seeArchive(); s.runOld(1) })
	}
	f("it has run meanwhile", 0, givesWay, func(s *scene) { s.runOld(2); time.Sleep(time.Hour) })
	f("its last head is listed late", -time.Second, takesOver, func(s *scene) { go s.runOld(1) })
	f("its heads cannot be read", 0, undecided, func(s *scene) { s.restored.store = unreadableHeads{s.restored.store} })
	f("its newest head is damaged", 0, givesWay, func(s *scene) {
		s.runOld(3)
		must(0, os.Truncate(files(s.old, "heads/*")[0], 20))
	})
	f("heads are forged", 0, takesOver, func(s *scene) {
		s.old = withOtherKey(s.old)
		go s.runOld(7)
	})
	f("a head is renamed", 0, takesOver, func(s *scene) {
		time.Sleep(time.Minute)
		must(0, os.Rename(files(s.old, "heads/*")[0], s.old.path(oldGeneration.headFile(head{Index: 1, At: s.oldTime()}))))
	})
	onlyLog := func(s *scene) {
		time.Sleep(time.Minute)
		must(0, os.WriteFile(files(s.old, "heads/*")[0], headLine([]byte("{}")), 0o600))
		must(0, s.old.putPart(s.Context(), s.old.newPart(oldGeneration.file(logName), 2, 2, s.oldTime()), nil))
	}
	f("version 0.4.0 has written entries", 0, givesWay, onlyLog)
	f("entries are forged", 0, takesOver, func(s *scene) { s.old = withOtherKey(s.old); onlyLog(s) })
	f("it returns after the takeover, whose record is not listed yet", 0, takesOver, func(s *scene) {
		must(0, s.start())
		s.runOld(2)
		s.restored = reopened(s.old)
		s.restored.store = late{directory(s.old.location), restoresName, time.Hour}
	})
}
