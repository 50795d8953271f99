//go:build browser

package browser

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"
	"uuid"

	"github.com/chromedp/chromedp"
	"github.com/pquerna/otp/totp"

	"netbank/bench/demo"
	"netbank/bench/ports"
	"netbank/internal/lab/harness"
	"netbank/tests/programs"
)

// bankLab is a whole bank of its own: its processes, its data, its ports.
type bankLab struct {
	*demo.Demo
	partner *http.Client
	dir     string    // of its data
	bookBy  time.Time // of the payments that a test creates; zero: they have none
	next    int       // customers that no test has signed in as begin here
}

func TestMain(m *testing.M) { os.Exit(programs.Test(m)) }

// startLab runs netbank-lab, with further flags of its command dev, until the test is over.
func startLab(t *testing.T, more ...string) *bankLab {
	t.Helper()
	dir := t.TempDir()
	data := filepath.Join(dir, "data")
	reserved := ports.ForTest(t, 6)
	webhooks := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(webhooks.Close)
	args := []string{
		"dev", "--alone", "--data-dir", data, "--customers", "40", "--password-hash", "cheap", "--no-limits",
		// Another name than the shop's, so that the two are other sites to a browser, as they are in life.
		"--customer-addr", "localhost:" + strconv.Itoa(reserved.First), "--partner-addr", reserved.Addrs[1], "--operator-addr", reserved.Addrs[2],
		"--shop-addr", reserved.Addrs[3], "--core-addr", reserved.Addrs[4], "--core-admin", reserved.Addrs[5],
		"--notify-addr", webhooks.Listener.Addr().String(),
	}
	lab := programs.Start(t, harness.Command{Program: programs.Lab, Args: append(args, more...)})
	t.Cleanup(func() { lab.Stop(30 * time.Second) })
	if err := lab.Await(t.Context(), "http://"+reserved.Addrs[3], stepLimit); err != nil { // the shop opens last
		t.Fatal(err)
	}
	d, err := demo.Load(data)
	if err != nil {
		t.Fatal(err)
	}
	return &bankLab{Demo: d, dir: data, partner: partnerClient(t, d)}
}

// eventually asks until it is so, within stepLimit.
func eventually(t *testing.T, what string, so func() bool) {
	t.Helper()
	for limit := time.Now().Add(stepLimit); !so(); <-time.After(20 * time.Millisecond) {
		if time.Now().After(limit) {
			t.Fatalf("waited %s in vain: %s", stepLimit, what)
		}
	}
}

func partnerClient(t *testing.T, d *demo.Demo) *http.Client {
	t.Helper()
	pair, err := tls.LoadX509KeyPair(d.Path(d.Partner.Cert), d.Path(d.Partner.Key))
	if err != nil {
		t.Fatal(err)
	}
	ca, err := os.ReadFile(d.Path(d.Partner.CA))
	if err != nil {
		t.Fatal(err)
	}
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM(ca)
	return &http.Client{Timeout: stepLimit, Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: pool, Certificates: []tls.Certificate{pair}}}}
}

// ask calls the partner API as the demo partner, again with the same key while the bank is too busy.
func (l *bankLab) ask(t *testing.T, method, path string, body, into any) {
	t.Helper()
	if err := l.try(t, method, path, body, into); err != nil {
		t.Fatal(err)
	}
}

// try is ask for a call that the bank may refuse.
func (l *bankLab) try(t *testing.T, method, path string, body, into any) error {
	t.Helper()
	text, err := json.Marshal(body)
	if err != nil {
		t.Fatal(err)
	}
	key := uuid.New().String()
	var status int
	var answer []byte
	eventually(t, method+" "+path+" is taken", func() bool {
		r, err := http.NewRequestWithContext(context.Background(), method, l.Partner.URL+path, bytes.NewReader(text))
		if err != nil {
			t.Fatal(err)
		}
		if method == http.MethodPost {
			r.Header.Set("Content-Type", "application/json")
			r.Header.Set("Idempotency-Key", key)
			r.Header.Set("TPP-Redirect-URI", l.Partner.RedirectURI+"?state=a%20b")
			r.Header.Set("TPP-Notification-URI", l.Partner.NotificationURI)
		}
		resp, err := l.partner.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		answer, _ = io.ReadAll(resp.Body)
		status = resp.StatusCode
		return status != http.StatusServiceUnavailable
	})
	if status/100 != 2 {
		return fmt.Errorf("%s %s: %d %s", method, path, status, answer)
	}
	if err := json.Unmarshal(answer, into); err != nil {
		t.Fatalf("%s: %v", answer, err)
	}
	return nil
}

// pay creates a payment through the partner API and gives its id and the link that a customer is sent to.
func (l *bankLab) pay(t *testing.T, currency, amount, payee, text string, life time.Duration) (id, link string) {
	t.Helper()
	order := map[string]any{
		"endToEndIdentification": "order-1", "instructedAmount": map[string]string{"currency": currency, "amount": amount},
		"creditorAccount": map[string]any{"iban": "DE89370400440532013000"}, "creditorName": payee, "remittanceInformationUnstructured": text,
	}
	if !l.bookBy.IsZero() {
		order["bookBy"] = l.bookBy
	}
	var answer struct {
		PaymentID string `json:"paymentId"`
		Links     struct {
			Redirect struct {
				Href string `json:"href"`
			} `json:"scaRedirect"`
		} `json:"_links"`
	}
	eventually(t, "the order arrives before it expires", func() bool {
		expires := time.Now().Add(life)
		order["expiresAt"] = expires.UTC().Format(time.RFC3339Nano)
		err := l.try(t, http.MethodPost, "/v1/payments/domestic-transfers", order, &answer)
		if err == nil {
			return true
		}
		if time.Now().Before(expires) || !strings.Contains(err.Error(), "expiresAt: must be in the future") {
			t.Fatal(err)
		}
		return false
	})
	return answer.PaymentID, answer.Links.Redirect.Href
}

func (l *bankLab) simplePay(t *testing.T) (id, link string) {
	t.Helper()
	return l.pay(t, "CNY", "128.00", "Demo Shop 示例商店", "Reading lamp", 15*time.Minute)
}

// lockOut locks the partner out for good, as operators do: by a record of it without certificates.
func (l *bankLab) lockOut(t *testing.T) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "partners.ndjson")
	if err := os.WriteFile(file, []byte(`{"id":2,"name":"Demo partner"}`+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	l.netbank(t, "partners", "import", file)
}

func (l *bankLab) status(t *testing.T, id string) string {
	t.Helper()
	var answer struct {
		Status string `json:"transactionStatus"`
	}
	l.ask(t, http.MethodGet, "/v1/payments/domestic-transfers/"+id+"/status", nil, &answer)
	return answer.Status
}

// loseAnswers makes the core do what it is asked and lose every answer, until healed is called; that may be often.
func (l *bankLab) loseAnswers(t *testing.T) (healed func()) {
	t.Helper()
	l.faults(t, `{"dropAnswers": 1}`)
	return func() { l.faults(t, `{"dropAnswers": 0}`) }
}

// faults sets what is wrong with the core.
func (l *bankLab) faults(t *testing.T, faults string) {
	t.Helper()
	if err := (harness.Client{URL: l.Core.Admin}).Call(context.Background(), http.MethodPut, "/faults", json.RawMessage(faults), nil); err != nil {
		t.Fatal(err)
	}
}

// somebody gives a customer that no test has used: nobody's session replaces another's.
func (l *bankLab) somebody() demo.Identity {
	l.next++
	return l.Customers[l.next+1]
}

// codeOf gives a customer's one-time code, so many steps of 30 s from now; one step either way is taken.
func codeOf(t *testing.T, who demo.Identity, steps int) string {
	t.Helper()
	code, err := totp.GenerateCode(who.TOTP, time.Now().Add(time.Duration(steps)*30*time.Second))
	if err != nil {
		t.Fatal(err)
	}
	return code
}

// wrongCode gives a code that is not taken now or within the next half minute.
func wrongCode(t *testing.T, who demo.Identity) string {
	t.Helper()
	for n := 0; ; n++ {
		code := fmt.Sprintf("%06d", n)
		if code != codeOf(t, who, -1) && code != codeOf(t, who, 0) && code != codeOf(t, who, 1) && code != codeOf(t, who, 2) {
			return code
		}
	}
}

// startBrowser starts a headless Chromium, or skips the test where there is none; in CI that is a failure.
func startBrowser(t *testing.T) context.Context {
	t.Helper()
	var program string
	for _, name := range []string{"chromium-headless-shell", "chromium", "chromium-browser", "google-chrome"} {
		if path, err := exec.LookPath(name); err == nil {
			program = path
			break
		}
	}
	if program == "" {
		t.Fatal("chromium is not installed; run `make needs`")
	}
	options := []chromedp.ExecAllocatorOption{
		chromedp.ExecPath(program), chromedp.NoFirstRun, chromedp.NoDefaultBrowserCheck, chromedp.Headless, chromedp.NoSandbox, chromedp.DisableGPU,
		chromedp.UserDataDir(t.TempDir()), chromedp.WSURLReadTimeout(stepLimit),
	}
	for _, flag := range strings.Fields("disable-quic disable-background-networking disable-component-update disable-sync disable-dev-shm-usage hide-scrollbars") {
		options = append(options, chromedp.Flag(flag, true))
	}
	allocated, release := chromedp.NewExecAllocator(context.Background(), options...)
	ctx, quit := chromedp.NewContext(allocated)
	if err := chromedp.Do(ctx); err != nil {
		t.Fatalf("starting %s: %v", program, err)
	}
	t.Cleanup(func() {
		_ = chromedp.Cancel(ctx)
		quit()
		release()
	})
	return ctx
}
