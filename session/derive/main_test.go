package derive

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime/debug"
	"testing"

	"go.uber.org/goleak"
)

// role tells the test binary to act as a hashing process, and of which kind.
const role = "NETBANK_TEST_DERIVE"

// TestMain also checks that no goroutine outlives its Process.
func TestMain(m *testing.M) {
	switch os.Getenv(role) {
	case "":
		goleak.VerifyTestMain(m)
	case "serve": // at the lowest priority, other tests could starve it for longer than a Process waits
		exitOnError(ServeAtSamePriority(os.Stdin, os.Stdout))
	case "settings": // serves, and then tells how
		exitOnError(ServeAtSamePriority(os.Stdin, os.Stdout))
		fmt.Fprint(os.Stderr, len(idleLanes.stack) > 0, debug.SetMemoryLimit(-1))
	case "failed self-test":
		selfTestPassed = func() bool { return false }
		exitOnError(ServeAtSamePriority(os.Stdin, os.Stdout))
	case "lowered":
		exitOnError(Serve(os.Stdin, os.Stdout))
	case "nonsense":
		fmt.Println("Usage: this is another program, whose words are no answer")
	case "short": // answers a request with an empty key
		number, _, err := readRequest(os.Stdin)
		if err == nil {
			_, _ = os.Stdout.Write(appendAnswer(nil, number, nil))
			_, _ = os.Stdin.Read(make([]byte, 1))
		}
	case "silent": // reads all requests and answers none
		_, _ = io.Copy(io.Discard, os.Stdin)
	case "end": // reads a request and ends
		_, _, _ = readRequest(os.Stdin)
	}
}

func exitOnError(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// command returns the test binary as a hashing process of this kind.
func command(t testing.TB, kind string) *exec.Cmd {
	self, err := os.Executable()
	if err != nil {
		t.Error(err)
	}
	cmd := exec.Command(self)
	cmd.Env = append(os.Environ(), role+"="+kind)
	return cmd
}
