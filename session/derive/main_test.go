package derive

import (
	"fmt"
	"io"
	"os"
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
	case "serve":
		if err := Serve(os.Stdin, os.Stdout); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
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
