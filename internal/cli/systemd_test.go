package cli

import (
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"syscall"
	"testing"
	"time"
)

func TestSystemdIsToldOfTheStartAndChildrenDoNotInheritItsSocket(t *testing.T) {
	t.Chdir(t.TempDir()) // a socket's name must be short
	for _, name := range []string{"notify", "@" + rand.Text()} {
		socket, err := net.ListenPacket("unixgram", name)
		if err != nil {
			t.Fatal(err)
		}
		defer socket.Close()
		t.Setenv("NOTIFY_SOCKET", name)
		started := StartNotifier(slog.Default())
		if StartNotifier(slog.Default()) != nil {
			t.Error("NOTIFY_SOCKET is still set")
		}
		started()
		_ = socket.SetDeadline(time.Now().Add(time.Minute))
		message := make([]byte, 100)
		if n, _, err := socket.ReadFrom(message); err != nil || string(message[:n]) != "READY=1" {
			t.Errorf("%s: %q, %v", name, message, err)
		}
	}
}

func TestLinesHavePrioritiesOnlyOnTheWayToJournald(t *testing.T) {
	f := func(inodeOffset uint64, want string) {
		t.Helper()
		file, err := os.Create(filepath.Join(t.TempDir(), "log"))
		if err != nil {
			t.Fatal(err)
		}
		defer file.Close()
		var stat syscall.Stat_t
		if err := syscall.Stat(file.Name(), &stat); err != nil {
			t.Fatal(err)
		}
		t.Setenv("JOURNAL_STREAM", fmt.Sprintf("%d:%d", stat.Dev, stat.Ino+inodeOffset))
		logger := slog.New(slog.NewJSONHandler(withPriorities(file), &slog.HandlerOptions{Level: slog.LevelDebug}))
		logger.Debug("a")
		logger.Info("b\nc", "level", "ERROR")
		logger.Warn("d")
		logger.Error("e")
		Exit("netbank", errors.New("first\nsecond"), file)
		text, _ := os.ReadFile(file.Name())
		if got := regexp.MustCompile(`\{.*\}`).ReplaceAllString(string(text), "{}"); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	f(0, "<7>{}\n<6>{}\n<4>{}\n<3>{}\n<3>netbank: first\n<3>second\n")
	f(1, "{}\n{}\n{}\n{}\nnetbank: first\nsecond\n")
}
