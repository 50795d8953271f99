//go:build system

package system

import (
	"bytes"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"netbank/tests/long"
	"netbank/tests/programs"
)

const checkedAccount = "6222020000000001"

func checkArgs(flags ...string) []string {
	return append([]string{"core", "check", "--yes", "--account", checkedAccount, "--creditor-account", "6222020000000002"}, flags...)
}

// coreCheck runs the command, and wants an exit code and words in its output.
func coreCheck(t *testing.T, code int, flags []string, words ...string) string {
	t.Helper()
	cmd := exec.Command(programs.Bank, checkArgs(flags...)...)
	out, _ := cmd.CombinedOutput()
	lacks := slices.ContainsFunc(words, func(w string) bool { return !bytes.Contains(out, []byte(w)) })
	if got := cmd.ProcessState.ExitCode(); got != code || lacks || bytes.Contains(out, []byte(checkedAccount)) {
		t.Fatalf("exit code %d, want %d, the words %q and no account number:\n%s", got, code, words, out)
	}
	return string(out)
}

// printedDialect saves the dialect file that a check has printed.
func printedDialect(t *testing.T, out string) string {
	t.Helper()
	_, lines, _ := strings.Cut(out, "\n    extends:")
	lines, _, _ = strings.Cut(lines, "\n\n")
	path := filepath.Join(t.TempDir(), "core.yaml")
	must(t, os.WriteFile(path, []byte("extends:"+strings.ReplaceAll(lines, "\n    ", "\n")), 0o600))
	return path
}

// checkCases runs checks against hosts of their own, several at once: most of their time is spent waiting for answers.
type checkCases struct {
	t       *testing.T
	running sync.WaitGroup
	slots   chan struct{}
}

func newCheckCases(t *testing.T) *checkCases {
	t.Parallel()
	return &checkCases{t: t, slots: make(chan struct{}, 6)}
}

// run starts a host with a preset's wire and more flags, and gives the test the check's flags for it.
func (c *checkCases) run(wire, hostFlags string, test func(t *testing.T, host *programs.Host, flags []string)) {
	c.slots <- struct{}{}
	c.running.Go(func() {
		defer func() { <-c.slots }()
		c.t.Run(wire+" "+hostFlags, func(t *testing.T) {
			args := strings.Fields(hostFlags)
			if strings.HasPrefix(hostFlags, "{") {
				args = []string{"--behaviour", hostFlags}
			}
			host := programs.StartHost(t, append(args, "--wire", wire)...)
			test(t, host, []string{"--core-addr", host.Addr, "--core-limit", "2s", "--core-dialect", wire})
		})
	})
}

// leftAtHost wants the host's book to have kept so much, under references that the check has printed.
func leftAtHost(t *testing.T, host *programs.Host, out string, want int64) {
	t.Helper()
	var taken int64
	for reference, e := range host.Book() {
		if taken += e.Taken(); !strings.Contains(out, reference) {
			t.Errorf("the reference %s is not printed:\n%s", reference, out)
		}
	}
	if taken != want {
		t.Errorf("the host has kept %d, want %d:\n%s", taken, want, out)
	}
}

func TestCoreCheck_PassesGoodHosts(t *testing.T) {
	c := newCheckCases(t)
	defer c.running.Wait()
	f := func(wire, behaviour string, words ...string) {
		c.run(wire, behaviour, func(t *testing.T, host *programs.Host, flags []string) {
			out := coreCheck(t, 0, flags, append(words, "Passed", "示例商店", "policy set --core-capacity")...)
			leftAtHost(t, host, out, 0)
			for _, e := range host.Book() {
				if e.Debits > 0 && e.PayeeName != "示例商店" {
					t.Errorf("the payee is booked as %q", e.PayeeName)
				}
			}
			if complaints := host.Status().Complaints; len(complaints) > 0 {
				t.Errorf("the host complains: %q", complaints)
			}
		})
	}
	for _, wire := range []string{"netbank", "iso1987-ascii", "iso1987-bcd", "unionpay", "iso1993-ascii"} {
		f(wire, `{"paymentIDs":true}`)
	}
	f("netbank", `{"addFields":[15,44,60,100,102,128],"approvalCode":"08","bareInquiries":true,"maskAccount":true,"latencyMillis":5}`, "code 08")
	f("iso1987-ascii", `{"paymentIDs":true,"forgetEarlyReversals":true}`, "warning", "the repeated reversal undid it")
	f("iso1987-ascii", `{"paymentIDs":true,"forgetEarlyReversals":true,"unknownReversalCode":"00"}`, "warning", "the repeated reversal undid it")
	f("netbank", `{"forgetEarlyReversals":true}`, "warning", "the repeated reversal undid it")
	f("netbank", `{"unknownReversalCode":"25"}`, "warning", `reversal.codes."25": not-found`)
}

func TestCoreCheck_ReversesADeclinedDebitOfTheDeclineAccount(t *testing.T) {
	c := newCheckCases(t)
	defer c.running.Wait()
	f := func(words string, more ...string) {
		c.run("netbank", "{}", func(t *testing.T, host *programs.Host, flags []string) {
			out := coreCheck(t, 0, append(flags, more...), words, "up to nine debits")
			leftAtHost(t, host, out, 0)
			if got := host.Status().Debits; got != 9+1 {
				t.Errorf("the host got %d debits, want the nine and the one to be declined:\n%s", got, out)
			}
		})
	}
	f("warning     Its reversal is acknowledged and credits nothing: not sent")
	f("holds       Its reversal is acknowledged and credits nothing", "--decline-account", "9999000000000051")
	f("must show no booking", "--decline-account", "9999000000000014") // which has no balance
}

func TestCoreCheck_TriesThePaymentID(t *testing.T) {
	c := newCheckCases(t)
	defer c.running.Wait()
	f := func(wire, hostFlags string, more ...string) {
		c.run(wire, `--behaviour {"paymentIDs":true} `+hostFlags, func(t *testing.T, host *programs.Host, flags []string) {
			flags = append(flags, more...)
			out := coreCheck(t, 0, flags, "once more with the ID", "the core accepts it in field 48")
			t.Log(out)
			again := coreCheck(t, 0, append(flags, "--core-dialect", printedDialect(t, out)))
			if strings.Contains(again, "payment ID") {
				t.Errorf("the printed lines do not add the ID:\n%s", again)
			}
			leftAtHost(t, host, out+again, 0)
		})
	}
	f("iso1987-ascii", "", "--core-refunds")
	f("iso1987-bcd", "", "--core-refunds")
	f("iso1987-bcd", "--currency=text", "--core-dialect=iso1987-pos")
	f("iso1993-ascii", "", "--core-refunds")
	f("unionpay", "")
	c.run("iso1987-ascii", "{}", func(t *testing.T, host *programs.Host, flags []string) {
		out := coreCheck(t, 0, flags, "warning     The core gets the payment ID", "with it in field 48, the core has failed", "Passed")
		if strings.Contains(out, "extends:") {
			t.Errorf("lines that the core refuses are suggested:\n%s", out)
		}
		leftAtHost(t, host, out, 0)
	})
}

func TestCoreCheck_NamesFaults(t *testing.T) {
	c := newCheckCases(t)
	defer c.running.Wait()
	f := func(behaviour string, leftMinor int64, words ...string) {
		c.run("netbank", behaviour, func(t *testing.T, host *programs.Host, flags []string) {
			leftAtHost(t, host, coreCheck(t, 1, flags, words...), leftMinor)
		})
	}
	f(`{"loseDebits":1}`, 0, "broken: debit", "no answer within 2s, and the balance did not change")
	f(`{"loseDebitShare":1}`, 0, "broken: debit")
	f(`{"delayDebits":1}`, 0, "broken: debit")
	f(`{"ignorePayments":1}`, 0, "broken: debit")
	f(`{"loseAnswers":1}`, 0, "broken: debit", "no answer within 2s, and CNY 1.00 was debited")
	f(`{"loseAnswerShare":1}`, 0, "broken: unknown-reference, balance, early-reversal", "No debit was sent")
	f(`{"reversalCode":"00"}`, 100, "broken: reversal", "acknowledged but not reversed", "CNY 1.00 IS STILL DEBITED")
	f(`{"reversalCode":"21","inquiryCode":"21"}`, 0, "broken: unknown-reference, early-reversal", "no action taken", "No debit was sent")
	f(`{"reversalCode":"96"}`, 0, "broken: early-reversal", "No debit was sent")
	f(`{"staleBalances":true}`, 0, "broken: debit-amount", "stale")
	f(`{"declineCode":"54"}`, 0, "broken: debit", "code 54 (declined)")
	f(`{"approvePart":true}`, 0, "broken: debit", "approved in part")
	f(`{"truncateAnswers":true}`, 0, "broken: debit", "field 49")
	f(`{"rewriteFields":[4]}`, 0, "broken: early-reversal", "account, amount and currency")
	f(`{"repeatDebits":true}`, 100, "broken: repeated-debit", "debited again")
	f(`{"repeatCredits":true}`, -100, "broken: repeated-reversal", "TOO MUCH WAS CREDITED")
	f(`{"approveAnyAmount":true}`, 0, "broken: decline", "CNY 1,000,001.00 was debited")
	f(`{"omitFields":[54]}`, 0, "incomplete", "Compare by hand")
	f(`{"refuseSignOn":true}`, 0, "broken: sign-on", "refused the sign-on with code 05")
	f(`{"rejectDebits":1}`, 0, "broken: debit", "reject code 10045")
	c.run("netbank", "--accounts 102", func(t *testing.T, _ *programs.Host, flags []string) {
		coreCheck(t, 1, append(flags, "--json"), `"result":"failed"`, `"code":"30"`, "the fields that the core expects")
	})
}

func TestCoreCheck_Refunds(t *testing.T) {
	c := newCheckCases(t)
	defer c.running.Wait()
	f := func(wire, behaviour string, code int, words ...string) {
		c.run(wire, behaviour, func(t *testing.T, host *programs.Host, flags []string) {
			leftAtHost(t, host, coreCheck(t, code, append(flags, "--core-refunds"), words...), 0)
			if complaints := host.Status().Complaints; len(complaints) > 0 {
				t.Errorf("the host complains: %q", complaints)
			}
		})
	}
	for _, wire := range []string{"netbank", "iso1987-ascii", "iso1987-bcd", "iso1993-ascii"} {
		f(wire, `{"paymentIDs":true}`, 0, "CNY 0.50 was credited", "holds       A refund above its debit is declined")
	}
	f("unionpay", "{}", 64, "--core-refunds", "the dialect has none")
	f("netbank", `{"refundsAsDebits":true}`, 1, "broken: refund\n", "CNY 0.50 was debited", "leave out --core-refunds")
	f("netbank", `{"bareInquiries":true}`, 0, "warning     An inquiry finds the refund")
	f("iso1987-ascii", `{"omitFields":[3]}`, 1, "broken: refund\n", "field 3")
	f("iso1987-ascii", `{"paymentIDs":true,"forgetEarlyReversals":true}`, 0, "warning     A refund that follows its reversal")
}

func TestCoreCheck_PassesWithTheSettingsThatItPrints(t *testing.T) {
	long.Only(t)
	c := newCheckCases(t)
	defer c.running.Wait()
	f := func(wire, hostFlags string, words ...string) {
		c.run(wire, hostFlags, func(t *testing.T, host *programs.Host, flags []string) {
			out := coreCheck(t, 1, flags, words...)
			out += coreCheck(t, 0, append(flags, "--core-dialect", printedDialect(t, out)))
			leftAtHost(t, host, out, 0)
		})
	}
	f("netbank", `{"inquiry":"ignore"}`, "broken: unknown-reference", "recovery: reverse")
	f("netbank", `{"inquiry":"hangUp"}`, "broken: unknown-reference", "recovery: reverse")
	for _, code := range []string{"00", "05", "12", "14", "30", "40"} {
		f("netbank", fmt.Sprintf(`{"inquiryCode":%q}`, code), "code "+code, "recovery: reverse")
	}
	f("netbank", `{"reversalType":"0400"}`, `reversal.type: "0400"`, "No debit was sent")
	f("netbank", `{"reversalAnswerType":"0431"}`, `reversal.answers: ["0431"]`)
	f("netbank", `{"reversalAnswerType":"0410"}`, `reversal.answers: ["0410"]`)
	f("netbank", `{"rewriteFields":[7,11,32]}`, "another value in field 7, 11, 32", "match: [37]")
	f("netbank", `{"omitFields":[7]}`, "lacks field 7", "match: [11, 32]")
	f("netbank", `{"freeText":true}`, "field 48", "check: [2, 3, 4, 37, 41, 49]")
	f("netbank", `{"approvalCode":"Y1"}`, `debit.codes."Y1": approved`)
	f("iso1987-ascii", `{"unknownReversalCode":"56"}`, `reversal.codes."56": not-found`)
	f("iso1987-ascii", `{"declinedReversalCode":"12"}`, `reversal.codes."12": not-found`, "Code 12 can mean other things", "end-of-day file")
	f("iso1987-bcd", "--currency text", "field 49 (currency code)", "fields.49: an 3", "No debit was sent")
	c.run("iso1987-bcd", "--currency=text", func(t *testing.T, _ *programs.Host, flags []string) {
		coreCheck(t, 0, append(flags, "--core-dialect", "iso1987-pos"))
	})
}

func TestCoreCheck_GuessesTheFraming(t *testing.T) {
	long.Only(t)
	c := newCheckCases(t)
	defer c.running.Wait()
	f := func(wire, hostFlags string) {
		c.run(wire, hostFlags, func(t *testing.T, host *programs.Host, _ []string) {
			out := coreCheck(t, 1, []string{"--core-addr", host.Addr}, "broken: sign-on", "0000  00 27 30 38 30 30", "accepted a sign-on")
			if s := host.Status(); s.Debits+s.Reversals+s.Balances+s.Inquiries > 0 {
				t.Errorf("more than sign-ons were sent: %+v", s)
			}
			coreCheck(t, 0, []string{"--core-addr", host.Addr, "--core-dialect", printedDialect(t, out)})
		})
	}
	for _, wire := range []string{"iso1987-ascii", "iso1987-bcd", "unionpay", "iso1993-ascii"} {
		f(wire, "")
	}
	f("netbank", "--bitmap hex")
	f("netbank", "--length ascii --network 0820")
	f("netbank", "--digits bcd --header 6000030000 --length ascii")
}

func TestCoreCheck_ReversesWhenInterrupted(t *testing.T) {
	t.Parallel()
	host := programs.StartHost(t, "--behaviour", `{"latencyMillis":300}`)
	p := start(t, programs.Bank, filepath.Join(t.TempDir(), "log"), checkArgs("--core-addr", host.Addr)...)
	for host.Status().Debits == 0 && !p.Ended() {
		time.Sleep(pollPause)
	}
	code := p.Stop(t)
	out, err := os.ReadFile(p.Output)
	if err != nil || code != 1 || !bytes.Contains(out, []byte("the check was interrupted")) {
		t.Errorf("exit code %d (%v):\n%s", code, err, out)
	}
	leftAtHost(t, host, string(out), 0)
}

func TestCoreCheck_PassesTheLabsCores(t *testing.T) {
	t.Parallel()
	for _, core := range []string{"simulated", "postgres"} {
		r := prepare(t, 2, "ps")
		r.Dev.Core = core
		must(t, r.Dev.Prepare())
		r.StartCore()
		account := fmt.Sprintf(`{"number":%q,"currency":"CNY","balanceMinor":5000}`, checkedAccount)
		resp, err := r.HTTP.Post(r.Demo.Core.Admin+"/accounts", "application/x-ndjson", strings.NewReader(account))
		if err != nil || resp.Body.Close() != nil || resp.StatusCode != http.StatusOK {
			t.Fatalf("opening the account: %v, %v", resp, err)
		}
		var flags []string
		for args := r.Dev.BankArgs(); len(args) > 0; args = args[1:] {
			if name, _, joined := strings.Cut(args[0], "="); name == "--core-addr" && !joined {
				flags = append(flags, args[:2]...)
			} else if joined && strings.HasPrefix(name, "--core-") {
				flags = append(flags, args[0])
			}
		}
		if len(flags) == 0 {
			t.Fatal("the bank's flags name no core")
		}
		words := []string{"holds       A reversal during its debit", "holds       A refund is approved and credited", "The balance is as it was: CNY 50.00"}
		if core == "postgres" {
			words = append(words, "up to eleven debits", "holds       Two copies of a request at once")
		}
		t.Log(coreCheck(t, 0, flags, words...))
		r.Core.Stop(t)
	}
}
