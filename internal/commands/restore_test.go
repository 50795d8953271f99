package commands

import (
	"bytes"
	"crypto/rand"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/cluster/kek"
	"netbank/cluster/replica"
	"netbank/session"
)

func TestRestoreIsRefusedOnlyForAKeyThatASecretNeeds(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	file := filepath.Join(t.TempDir(), "kek")
	check(kek.Generate(file))
	present, err := kek.Load(file)
	check(err)
	absent, err := kek.New(make([]byte, kek.Size))
	check(err)
	for _, under := range []*kek.Key{present, absent} {
		node, err := replica.Open(replica.Config{Dir: t.TempDir(), Node: 1, Logger: slog.New(slog.DiscardHandler)})
		check(err)
		defer node.Close()
		for limit := time.Now().Add(time.Minute); time.Now().Before(limit); time.Sleep(5 * time.Millisecond) {
			if _, err := node.Barrier(time.Second); err == nil {
				break
			}
		}
		put := &journal.Command{Id: []byte(rand.Text()[:16]), Body: &command.Command_PutCustomer{PutCustomer: &command.PutCustomer{
			Id: 1, Username: "customer", Name: "A", Locale: "en", PasswordSealed: under.Seal(session.PasswordPurpose(1), []byte("hash")),
		}}}
		batch, err := (&journal.Batch{Version: journal.VersionNewest, StampMs: time.Now().UnixMilli(), Commands: []*journal.Command{put}}).MarshalVT()
		check(err)
		_, err = node.Propose(batch).Wait()
		check(err)
		backup, err := node.Backup("test", absent.Seals()+","+present.Seals())
		check(err)
		var text bytes.Buffer
		_, err = backup.WriteTo(&text)
		check(err)
		check(backup.Close())

		r := &restore{KEKFile: file, DataDir: filepath.Join(t.TempDir(), "new")}
		_, err = r.checkKey(bytes.NewReader(text.Bytes()))
		if under == present && (err != nil || strings.Join(r.keys(nil), ",") != present.Seals()) {
			t.Errorf("with the only key in use: %v", err)
		}
		if under == absent && (err == nil || !strings.Contains(err.Error(), "needs key "+absent.Seals())) {
			t.Errorf("without the key of a password: %v", err)
		}
	}
}
