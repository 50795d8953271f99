//go:build install

package install

import (
	"context"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

const root = "../.."

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func read(t *testing.T, path ...string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(path...))
	check(t, err)
	return string(text)
}

// need fails the test if a program is missing.
func need(t *testing.T, programs ...string) {
	t.Helper()
	for _, name := range programs {
		if exec.Command("sh", "-c", `PATH=$PATH:/usr/sbin command -v "$0"`, name).Run() != nil {
			t.Fatalf("%s is not installed", name)
		}
	}
}

// shell is a person's terminal, with an empty home directory.
type shell struct {
	*testing.T
	home string
	env  []string
}

// newShell returns a shell that finds programs in these directories first. It shares only Go's caches and settings.
func newShell(t *testing.T, path ...string) *shell {
	t.Helper()
	s := &shell{T: t, home: t.TempDir()}
	s.env = slices.DeleteFunc(os.Environ(), func(v string) bool {
		return slices.ContainsFunc([]string{"NETBANK_", "GIT_", "MAKE", "MFLAGS", "DESTDIR=", "PREFIX="}, func(prefix string) bool { return strings.HasPrefix(v, prefix) })
	})
	names := []string{"GOCACHE", "GOMODCACHE", "GOENV", "GOFLAGS"}
	out, err := exec.Command("go", append([]string{"env"}, names...)...).Output()
	check(t, err)
	for i, value := range strings.Split(string(out), "\n")[:len(names)] {
		s.env = append(s.env, names[i]+"="+value)
	}
	s.env[len(s.env)-1] += " -trimpath -buildvcs=auto" // or a copy of the tree would be compiled again
	s.env = append(s.env, "HOME="+s.home, "PATH="+strings.Join(append(path, os.Getenv("PATH"), "/usr/sbin"), ":"))
	return s
}

// run runs commands until one fails, stops those in the background, and returns all that they have printed.
func (s *shell) run(commands ...string) string {
	s.Helper()
	ctx, cancel := context.WithTimeout(s.Context(), 15*time.Minute) // a first build of everything, on a busy machine
	defer cancel()
	cmd := exec.CommandContext(ctx, "bash", "-ec", "trap 'kill $(jobs -p) 2>/dev/null || true; wait' EXIT\n"+strings.Join(commands, "\n"))
	cmd.Dir, cmd.Env, cmd.SysProcAttr = s.home, s.env, &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	out, err := cmd.CombinedOutput()
	if err != nil {
		s.Fatalf("%v\n%s\n\n%s", err, strings.Join(commands, "\n"), out)
	}
	return string(out)
}

// expect runs commands, and looks for texts in their output.
func (s *shell) expect(commands []string, want ...string) {
	s.Helper()
	out := s.run(commands...)
	for _, text := range want {
		if !strings.Contains(out, text) {
			s.Errorf("%q is missing in the output of\n%s\n\n%s", text, strings.Join(commands, "\n"), out)
		}
	}
}

// copyTree copies the working tree to the directory source, without git's files and without what builds and demos leave.
func (s *shell) copyTree() {
	s.Helper()
	check(s.T, fs.WalkDir(os.DirFS(root), ".", func(name string, d fs.DirEntry, err error) error {
		left := slices.Contains([]string{".git", "bin", "data", "dist", "results", "bank"}, name)
		to := filepath.Join(s.home, "source", name)
		switch {
		case err != nil:
			return err
		case d.IsDir() && left:
			return fs.SkipDir
		case d.IsDir():
			return os.Mkdir(to, 0o755)
		case left || !d.Type().IsRegular():
			return nil
		}
		info, err := d.Info()
		if err != nil {
			return err
		}
		return os.WriteFile(to, []byte(read(s.T, root, name)), info.Mode())
	}))
}
