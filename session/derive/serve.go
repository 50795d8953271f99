package derive

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"runtime/debug"
	"sync"
	"syscall"
	"time"
)

// releaseAfter is how long after its last key a hashing process gives its memory back to the operating system.
const releaseAfter = 10 * time.Second

// Serve is the hashing process. It lowers its own priority, and answers the requests from in on out until in ends. It
// ignores the signals with which a terminal or a supervisor ends a whole group of processes. The bank still has
// customers to answer, and ends Serve by closing in.
func Serve(in io.Reader, out io.Writer) error {
	ignoreSignals()
	if err := lowerPriority(); err != nil {
		// This only makes confirmations slower while many customers sign in, so go on.
		fmt.Fprintf(os.Stderr, "derive: the hashing process keeps an ordinary priority: %v\n", err)
	}
	return serve(in, out)
}

// ServeAtSamePriority is Serve without the change of priority. It is for tests that share a machine.
func ServeAtSamePriority(in io.Reader, out io.Writer) error {
	ignoreSignals()
	return serve(in, out)
}

func ignoreSignals() { signal.Ignore(os.Interrupt, syscall.SIGTERM, syscall.SIGHUP) }

func serve(in io.Reader, out io.Writer) error {
	useHugePages()
	Configure(Settings{NoAssembly: os.Getenv(noAssemblyVariable) == "true"}) // the bank bounds the memory
	if SelfTestFailed() {
		fmt.Fprintln(os.Stderr, "derive: the assembly of argon2id has failed its self-test; the hashing process uses x/crypto")
	}
	return answer(polled(in), out)
}

// answer works on at most PendingMax requests at once. The next one stays unread until one is done.
func answer(in io.Reader, out io.Writer) error {
	var (
		all    sync.WaitGroup
		mu     sync.Mutex // guards out, failed and idle
		failed error
	)
	idle := time.AfterFunc(releaseAfter, debug.FreeOSMemory)
	defer idle.Stop()
	from := bufio.NewReader(in)
	places := make(chan struct{}, PendingMax)
	for {
		places <- struct{}{}
		number, r, err := readRequest(from)
		if err != nil {
			all.Wait()
			if errors.Is(err, io.EOF) {
				err = nil
			}
			return errors.Join(err, failed)
		}
		all.Go(func() {
			key := r.Key()
			clear(r.Password)
			mu.Lock()
			idle.Reset(releaseAfter)
			if failed == nil {
				_, failed = out.Write(appendAnswer(nil, number, key))
			}
			mu.Unlock()
			<-places
		})
	}
}
