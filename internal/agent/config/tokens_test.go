package config

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"netbank/internal/secretfile"
)

func TestTokenIsMadeOnceAndRefusedWhenOthersCanReadIt(t *testing.T) {
	path := filepath.Join(t.TempDir(), "token")
	if err := EnsureToken(path); err != nil {
		t.Fatal(err)
	}
	first, err := ReadToken(path)
	if err != nil {
		t.Fatal(err)
	}
	if err := EnsureToken(path); err != nil {
		t.Fatal(err)
	}
	if again, _ := ReadToken(path); again != first || len(first) != 2*tokenBytes {
		t.Errorf("the token changed from %d to %d characters", len(first), len(again))
	}
	if err := os.Chmod(path, 0o660); err != nil {
		t.Fatal(err)
	}
	if _, err := ReadToken(path); err == nil || !strings.Contains(err.Error(), "chmod 600") {
		t.Errorf("a token that others can read gave %v", err)
	}
}

func TestTokenIsWholeForAllWhoStartTogether(t *testing.T) {
	for range 50 {
		path := filepath.Join(t.TempDir(), "token")
		tokens := make([]string, 8)
		var all sync.WaitGroup
		for i := range tokens {
			all.Go(func() {
				err := EnsureToken(path)
				if err == nil {
					tokens[i], err = ReadToken(path)
				}
				if err != nil {
					t.Error(err)
				}
			})
		}
		all.Wait()
		if len(slices.Compact(tokens)) != 1 {
			t.Fatal("there are two tokens")
		}
		if left, _ := filepath.Glob(filepath.Join(filepath.Dir(path), ".token-*")); len(left) > 0 {
			t.Errorf("%v were left", left)
		}
	}
}

// A node has several tokens, and its operator must know which file to mend.
func TestTokenErrorsNameTheFlagOfTheToken(t *testing.T) {
	path := filepath.Join(t.TempDir(), "support.token")
	f := func(text string, mode os.FileMode, want string) {
		t.Helper()
		if err := errors.Join(os.WriteFile(path, []byte(text), 0o600), os.Chmod(path, mode)); err != nil {
			t.Fatal(err)
		}
		if _, err := TokenOf("--support-token-file", path); err == nil || !strings.HasPrefix(err.Error(), "--support-token-file: ") || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "operator") {
			t.Errorf("%v, want %q", err, want)
		}
	}
	f(strings.Repeat("x", 64), 0o644, "chmod 600 "+path)
	f("short", 0o600, path+" has only 5 characters")
	f(strings.Repeat("x", secretfile.BytesMax+1), 0o600, "check that it is the right file")
	path = filepath.Join(path, "nowhere")
	if _, err := TokenOf("--support-token-file", path); err == nil || !strings.HasPrefix(err.Error(), "--support-token-file: ") {
		t.Error(err)
	}
}
