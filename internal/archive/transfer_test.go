package archive

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"netbank/cluster/journal"
)

// s3Server has the bucket "bank" behind a proxy with faults.
type s3Server struct {
	*httptest.Server
	bucket               http.Handler
	failEvery            atomic.Int64 // so many requests; by turns it refuses one, cuts the answer, and loses the answer
	writeOnce, noDeletes atomic.Bool

	written                               sync.Map
	requests, faults, overwrites, resumed atomic.Int64
}

func startS3(t *testing.T) *s3Server {
	buckets := s3mem.New()
	if err := buckets.CreateBucket("bank"); err != nil {
		t.Fatal(err)
	}
	s := &s3Server{bucket: gofakes3.New(buckets).Server()}
	s.Server = httptest.NewServer(s)
	t.Cleanup(s.Close)
	return s
}

func (s *s3Server) open(t *testing.T) *Archive {
	return must(Open("s3://bank/archive", S3{Endpoint: s.URL, Credentials: testCredentials(t)}, testKey()))
}

func refuse(w http.ResponseWriter, status int, code string) {
	w.WriteHeader(status)
	fmt.Fprintf(w, "<Error><Code>%s</Code><Message>%[1]s</Message></Error>", code)
}

func (s *s3Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if every := s.failEvery.Load(); every == 0 || s.requests.Add(1)%every != 0 {
		s.serve(w, r)
		return
	}
	kind := s.faults.Add(1) % 3
	if kind == 0 {
		refuse(w, http.StatusServiceUnavailable, "SlowDown")
		return
	}
	answer := httptest.NewRecorder()
	if s.serve(answer, r); kind == 1 && answer.Body.Len() > 0 {
		maps.Copy(w.Header(), answer.Header())
		w.WriteHeader(answer.Code)
		w.Write(answer.Body.Bytes()[:answer.Body.Len()/2])
		w.(http.Flusher).Flush()
	}
	panic(http.ErrAbortHandler)
}

func (s *s3Server) serve(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return
	}
	r.Body = io.NopCloser(bytes.NewReader(body))
	switch {
	case r.Header.Get("Range") != "":
		s.resumed.Add(1)
	case r.Method == http.MethodDelete && s.noDeletes.Load():
		refuse(w, http.StatusForbidden, "AccessDenied")
		return
	case r.Method == http.MethodPut && r.URL.RawQuery == "":
		if _, again := s.written.LoadOrStore(r.URL.Path, true); again && s.writeOnce.Load() {
			s.overwrites.Add(1)
			refuse(w, http.StatusConflict, "FileImmutable")
			return
		}
	}
	s.bucket.ServeHTTP(w, r)
}

// isWhole checks the log, the events, and what verify says.
func (b *bank) isWhole(t *testing.T, a *Archive) {
	t.Helper()
	b.holds(t, a, "")
	if got, err := archivedEvents(a, journal.Cursor{}); err != nil || got != b.feedFrom(1) {
		t.Errorf("the events: %v\n%s", err, got)
	}
	if r := must(a.Inspect(t.Context(), "", true)).Generations[0]; r.Problems != nil {
		t.Errorf("%+v", r)
	}
}

func TestPutWhoseAnswerIsLostIsNotRepeated(t *testing.T) {
	t.Parallel()
	s := startS3(t)
	s.writeOnce.Store(true)
	a := s.open(t)
	must(a.list(t.Context(), "")) // asks for the region
	s.failEvery.Store(2)          // the put after the stat
	if err := errors.Join(a.put(t.Context(), "part", []byte("first")), a.put(t.Context(), "part", []byte("again"))); err != nil {
		t.Fatal(err)
	}
	if got := must(a.get(t.Context(), "part", 10)); string(got) != "first" || s.overwrites.Load() != 0 {
		t.Errorf("it has %q after %d attempts to overwrite", got, s.overwrites.Load())
	}
}

// repeatable is a backup.
type repeatable []byte

func (r repeatable) WriteTo(to io.Writer) (int64, error) { return bytes.NewReader(r).WriteTo(to) }

func TestSnapshotGoesOnWhereItWasCut(t *testing.T) {
	t.Parallel()
	for _, size := range []int64{1 << 20, singlePutBytesMax + 1<<20} {
		s, want := startS3(t), make(repeatable, size)
		rand.Read(want)
		a := s.open(t)
		one := snapshot{generation{0, 1}, 1, 1, 1, a.key.IDs(), size}
		s.faults.Store(2)
		s.failEvery.Store(4 + size/singlePutBytesMax) // the first request with a body is refused
		if err := a.putBackup(t.Context(), one, want); err != nil || s.faults.Load() == 2 {
			t.Fatal(err)
		}
		s.faults.Store(0)
		s.requests.Store(1)
		s.failEvery.Store(2)
		if got, err := io.ReadAll(a.openSnapshot(t.Context(), one)); err != nil || !bytes.Equal(got, want) || s.resumed.Load() == 0 {
			t.Errorf("%d of %d bytes, resumed %d times: %v", len(got), size, s.resumed.Load(), err)
		}
	}
}

// slowLink uploads at 2 Mbit/s, of which the last 4 MB wait unseen in buffers. It is away for a while, and downloads hang.
type slowLink struct {
	storage
	back time.Time
}

func (s *slowLink) put(ctx context.Context, _ string, _ io.Reader, size int64, progress func()) error {
	if time.Now().Before(s.back) {
		return syscall.EIO
	}
	for ; size > 0 && ctx.Err() == nil; size -= 250_000 {
		if time.Sleep(time.Second); size > 4e6 {
			progress()
		}
	}
	return ctx.Err()
}

func (*slowLink) get(ctx context.Context, _ string, _ int64) (io.ReadCloser, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

func TestTransferEndsOnlyWithoutProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := inDirectory(t)
		link := &slowLink{storage: a.store}
		a.store = link
		for _, size := range []int{3_300_000, 40_000_000} {
			if err := a.put(t.Context(), "part", make([]byte, size)); err != nil {
				t.Error(err)
			}
			link.back = time.Now().Add(RetryFor / 2)
		}
		_, err := a.get(t.Context(), "part", 1)
		wantError(t, err, a.path("part"), "has not answered")
	})
}

func TestUploadToS3ReportsProgress(t *testing.T) {
	var calls atomic.Int64
	if err := inS3(t).store.put(t.Context(), "part", bytes.NewReader(make([]byte, 1<<20)), 1<<20, func() { calls.Add(1) }); err != nil || calls.Load() < 16 {
		t.Errorf("%d reports: %v", calls.Load(), err)
	}
}

func TestBucketCanBeInTheHostName(t *testing.T) {
	var requests atomic.Int64
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		requests.Add(1)
		refuse(w, http.StatusForbidden, "PathStyleDomainForbidden")
	}))
	defer server.Close()
	s3 := S3{Endpoint: server.URL, Region: "north", Credentials: testCredentials(t)}
	_, err := must(Open("s3://ledger/bank", s3, nil)).Inspect(t.Context(), "", false)
	if wantError(t, err, "s3://ledger/bank", "--archive-virtual-hosted"); requests.Load() != 1 {
		t.Errorf("a forbidden request was made %d times", requests.Load())
	}
	s3.VirtualHosted = true
	_, err = Open("s3://ledger/bank", s3, nil)
	wantError(t, err, "needs a host name")
	s3.Endpoint = "https://s3.bank.example"
	client := must(openBucket("ledger/bank", s3)).client
	url := must(client.PresignedGetObject(t.Context(), "ledger", "bank/part", time.Hour, nil)).String() // which calls nobody
	if !strings.HasPrefix(url, "https://ledger.s3.bank.example/bank/part?") {
		t.Errorf("the address is %s", url)
	}
}

func TestEachRequestIsSignedWithTheCurrentKeys(t *testing.T) {
	var keys atomic.Pointer[Keys]
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if got := r.Header.Get("Authorization"); !strings.Contains(got, "Credential="+keys.Load().AccessKeyID) {
			t.Errorf("signed with %q", got)
		}
		w.WriteHeader(http.StatusNoContent)
	}))
	defer server.Close()
	b := must(openBucket("ledger", S3{Endpoint: server.URL, Region: "north", CurrentKeys: &keys}))
	for _, id := range []string{"first", "second"} {
		keys.Store(&Keys{AccessKeyID: id, SecretAccessKey: "secret"})
		if err := b.remove(t.Context(), "part"); err != nil {
			t.Error(err)
		}
	}
}
