package staging

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"netbank/bench/demo"
)

func TestDrive_ToolsConnectToTheEntranceUnderTheURLsName(t *testing.T) {
	f := func(address, entrance, want string, connectTo map[string]string) {
		t.Helper()
		file := driveFile{ConnectTo: map[string]string{}}
		if got, err := file.route(address, entrance); err != nil || got != want || !maps.Equal(file.ConnectTo, connectTo) {
			t.Errorf("%s at %q: %s, %v, %v", address, entrance, got, file.ConnectTo, err)
		}
	}
	f("https://pay.bank.example", "127.0.0.2:8080", "127.0.0.2:8080", map[string]string{"pay.bank.example:443": "127.0.0.2:8080"})
	f("http://pay.bank.example", "", "pay.bank.example:80", nil)
	f("https://[::1]:8443", "[::1]:8443", "[::1]:8443", nil)
}

func TestDrive_InterruptLeavesNoToolAndNoSecret(t *testing.T) {
	pipe := filepath.Join(t.TempDir(), "pipe")
	if err := syscall.Mkfifo(pipe, 0o600); err != nil {
		t.Fatal(err)
	}
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	files := partnerFiles(t)
	ended := make(chan error, 1)
	go func() {
		d := Drive{Script: []string{"testdata/stubborn-tool.sh", pipe}}
		ended <- d.runScript(ctx, &staging{bank: &demo.Demo{Files: files}})
	}()
	tool, err := os.Open(pipe)
	if err != nil {
		t.Fatal(err)
	}
	defer tool.Close()
	var folder string
	if _, err := fmt.Fscanf(tool, "%q\n", &folder); err != nil {
		t.Fatal(err)
	}
	if key, err := os.ReadFile(filepath.Join(folder, programKey)); string(key) != files[programKey] {
		t.Errorf("the script got the key %q: %v", key, err)
	}
	interrupt()
	if err := <-ended; !errors.Is(err, context.Canceled) {
		t.Errorf("the run ended with %v", err)
	}
	if said, _ := io.ReadAll(tool); len(said) > 0 {
		t.Errorf("the tool says %q", said)
	}
	if _, err := os.Stat(folder); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the folder with the key is left: %v", err)
	}
}
