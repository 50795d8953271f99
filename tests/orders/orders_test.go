//go:build !race

package orders

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
)

// sequencesPerBank share the cost of its starts.
const sequencesPerBank = 40

// In sequencesLive sequences, every act succeeds at least once. The slow tier runs that many.
const sequencesLive = 4 * sequencesPerBank

const sequencesDefault = 10

var (
	sequences    = flag.Int("sequences", sequencesDefault, "how many sequences to run")
	firstSeed    = flag.Int("seed", -1, "seed of the first sequence; by default a million times NETBANK_SEED")
	shrunkMax    = flag.Int("shrink", 1, "how many failed sequences to shrink, which takes some seconds each")
	onlyCodes    = flag.Bool("codes", false, "run only sequences about codes by message, one for each seed")
	onlyProvider = flag.Bool("provider", false, "run only sequences about the identity provider, one for each seed")
	onlyBacklog  = flag.Bool("backlog", false, "run only sequences with a standing backlog, one for each seed")
	replay       = flag.String("steps", "", "steps to run instead, separated by spaces")
)

func TestRandomOrdersBreakNoRule(t *testing.T) {
	if *replay != "" {
		s := run(t, strings.Fields(*replay))[0]
		if t.Log(s); s.violation != nil {
			t.Fail()
		}
		return
	}
	checkRandomOrders(t, *sequences)
}

func checkRandomOrders(t *testing.T, sequences int) {
	first := *firstSeed
	if first < 0 {
		n, _ := strconv.Atoi(os.Getenv("NETBANK_SEED"))
		first = n * 1_000_000
	}
	r := results{succeeded: map[string]int{}, reported: map[string]bool{}}
	t.Run("seed", func(t *testing.T) {
		for seed, end := first, first+sequences; seed < end; seed += sequencesPerBank - seed%sequencesPerBank {
			count := min(end-seed, sequencesPerBank-seed%sequencesPerBank)
			if drawsAll() {
				t.Run(strconv.Itoa(seed), func(t *testing.T) { r.search(t, draw, seed, count, "") })
			}
			aboutCodes, aboutProvider, aboutBacklog := specialSequences(seed, count)
			if aboutCodes > 0 {
				t.Run(fmt.Sprint(seed, "-codes"), func(t *testing.T) { r.search(t, drawCodes, seed, aboutCodes, "-codes ") })
			}
			if aboutProvider > 0 {
				t.Run(fmt.Sprint(seed, "-provider"), func(t *testing.T) { r.search(t, drawProvider, seed, aboutProvider, "-provider ") })
			}
			if aboutBacklog > 0 {
				t.Run(fmt.Sprint(seed, "-backlog"), func(t *testing.T) { r.search(t, drawBacklog, seed, aboutBacklog, "-backlog ") })
			}
		}
	})
	t.Logf("%d sequences, %d with a violation; %d charges; successes: %v", r.sequences, r.violations, r.charges, r.succeeded)
	t.Log(r.backlog)
	if sequences >= sequencesLive && drawsAll() {
		r.checkLiveness(t, sequences)
	}
	if sequences >= sequencesLive && !*onlyCodes && !*onlyProvider {
		r.checkBacklogStood(t, sequences)
	}
}

func drawsAll() bool { return !*onlyCodes && !*onlyProvider && !*onlyBacklog }

// specialSequences returns how many sequences of the other draws come with count seeds of one bank.
func specialSequences(seed, count int) (aboutCodes, aboutProvider, aboutBacklog int) {
	switch {
	case *onlyCodes:
		return count, 0, 0
	case *onlyProvider:
		return 0, count, 0
	case *onlyBacklog:
		return 0, 0, count
	case seed/sequencesPerBank%4 == 0:
		return count / 2, count / 5, count / 4
	}
	return 0, count / 5, count / 4
}

// search runs the sequences of successive seeds in one bank. Its errors begin with the flags that select the same draw.
func (r *results) search(t *testing.T, draw func(seed int) []string, seed, count int, flags string) {
	t.Parallel()
	var all [][]string
	for i := range count {
		all = append(all, draw(seed+i))
	}
	for i, s := range run(t, all...) {
		if n := r.add(s); n > *shrunkMax {
			t.Errorf("%s-seed %d -sequences 1\n%v", flags, seed+i, s.violation)
		} else if n > 0 {
			t.Errorf("%s-seed %d -sequences 1, shrunk: %v", flags, seed+i, shrink(t, s))
		}
	}
}

// checkKnownOrders runs orders that have the same beginning in one bank. Each must also end well: its last step succeeds.
func checkKnownOrders(t *testing.T, beginning string, orders ...string) {
	t.Helper()
	var all [][]string
	for _, steps := range orders {
		all = append(all, strings.Fields(beginning+" "+steps))
	}
	for _, s := range run(t, all...) {
		if s.violation != nil || !s.succeeded[len(s.steps)-1] {
			t.Error(s)
		}
	}
}

func TestKnownOrdersBreakNoRule(t *testing.T) {
	f := func(beginning string, orders ...string) {
		t.Helper()
		checkKnownOrders(t, beginning, orders...)
	}
	f("link",
		"add-passkey pay:passkey",
		"pay:phone pay:session",
		"block:court-order debit-in-sale:new unblock:oldest debit-in-sale:new debit-in-sale:again",
		"order:new repeat-sorted pay:phone repeat-sorted",
		"ask-otherwise:uncaptured ask-otherwise:manual-capture ask-otherwise:part-refund",
		"pay:authenticator order:again pay:authenticator debit:new debit:again",
		"file:reset-password change-password file:message try-forbidden pay:phone",
		"recover:phone reset:code file:resets try-forbidden pay:phone",
		"recover:authenticator reset:code file:corrected file:stale try-forbidden pay:authenticator",
		"file:same-person add-passkey file:unmarked-person try-forbidden pay:phone",
		"lock-partner:stolen-key partner-file:replaced partner-file:stale unlock-partner:unnamed try-forbidden debit:new",
		"lock-partner:stolen-key lock-partner:contract unlock-partner:newest debit:new unlock-partner:oldest debit:new",
		"freeze:password block:court-order unblock:unnamed debit:new unblock:oldest debit:new",
		"block:court-order block:phone-lost unblock:newest debit:new unblock:oldest debit:new",
		"guess:passwords unlock:support pay:phone",
		"guess:codes unlock:support pay:authenticator unlock:operator pay:authenticator",
		"reset-code forgot:no-factor forgot:wrong-factor forgot:phone",
		"reset-code forgot:authenticator",
		"block:court-order file:strangers-phone file:own-phone file:unchanged get-back try-forbidden debit:new",
		"recover:phone-only file:reset-phone file:stale file:stale recover:keep-phone recover:phone-only pay:phone",
		"guess:codes freeze:password block:court-order partner-file:no-certificate lock-partner:contract get-back",
	)
	f("file:account file:no-authenticator ask-code:new wait:resend crash",
		"ask-code:again reopen:link enter-code:newest",
		"ask-code:other-account enter-code:earlier enter-code:earlier-page enter-code:earlier-both reopen:first-address enter-code:newest",
		"sign-in reopen:first-address enter-code:newest ask-code:again enter-code:earlier enter-code:newest",
		"ask-code:new enter-code:foreign enter-code:newest switch-tab enter-code:foreign reopen:confirm enter-code:newest",
		strings.Repeat("ask-code:new enter-code:newest ", messagesPerHour+1),
	)
	f("file:no-authenticator ask-code:new wait:resend ask-code:again wait:late", "ask-code:again wait:resend enter-code:earlier enter-code:newest")
	f("link", "freeze:wrong-proofs debit:new freeze:stale-code")
	f("link outage:begin lock-and-unlock outage:end come-back:look", "come-back:confirm")
	f("link reset-code forgot:no-factor restart", "forgot:phone")
	f("link drill old-disk restore:backup old-disk reconcile:whole", "debit:again", "try-forbidden pay:phone")
	f("link restore:backup reconcile:whole reconcile:truncated reconcile:whole", "debit:again")
	f("link debit:new pay:phone cold-start:ahead debit:again cold-start:corrected", "debit:again", "order:again pay:phone pay:phone")
	f("link outage:begin", "debit:new outage:end come-back:look", "cancel:customer", "cancel:partner outage:end come-back:confirm pay:phone")
	f("outage:begin outage:new-leader outage:end", "come-back:confirm")
	f("link approvals-on",
		"file:phone file:reset-password try-forbidden approve:newest pay:phone",
		"file:tier file:account approve-alone:own-token try-forbidden approve:newest",
		"file:no-tier try-forbidden pay:phone",
		"partner-file:replaced try-forbidden approve:newest try-forbidden debit:new",
		"recover:phone block:phone-lost unblock:newest approve:newest try-forbidden debit:new",
		"recover:phone try-forbidden change-password approve:newest reset:code",
		"file:moved debit:new try-forbidden approve:newest pay:phone",
		"file:moved approve:for-tonight file:phone pay:phone",
		"file:other-person debit:new file:first get-back",
		"file:phone approve:for-tonight next-customer:widens",
		"file:phone next-customer:widens next-customer:blocked approve:for-tonight next-customer:changes",
		"file:strangers-phone next-customer:widens approve:for-tonight block:phone-lost file:unchanged get-back",
		"add-passkey block:court-order file:strangers-phone approve:newest get-back pay:passkey",
		"lock-partner:stolen-key partner-file:replaced next-partner:widens approve:newest unlock-partner:newest debit:new",
		"file:no-phone recover:phone approve:newest reset:code file:other-person file:stale approve:newest pay:phone",
		"file:phone recover:phone approve:newest file:first get-back",
		"file:phone approve:newest file:first file:resets approve:newest get-back",
		"file:no-phone file:reset-authenticator change-password get-back",
		"file:reset-phone recover:phone approve:newest reset:code file:unchanged pay:phone",
		"file:reset-phone approve:newest file:phone file:tidy file:resets try-forbidden get-back",
	)
	f("link approvals-on",
		"file:reset-password approve:for-tonight reset-code forgot:phone file:tidy try-forbidden pay:phone",
		"file:reset-password approve:for-tonight file:tidy pay:phone",
		"partner-file:debit-max partner-file:debit-max approve:for-tonight partner-file:no-debit-max partner-file:stale try-forbidden approve:newest",
		"file:phone approve:for-tonight file:no-phone file:stale try-forbidden approve:newest",
		"file:phone approve:by-deputy remove-deputy:now file:unchanged try-forbidden approve:by-deputy file:unchanged",
		"file:phone approve:for-tonight withdraw:last file:unchanged try-forbidden approve:newest",
		"file:phone next-customer:widens approve:for-tonight reject file:unchanged try-forbidden approve:newest",
		"enrol:customers enrol:partners",
	)
	f("approvals-on:new-records", "enrol:customers approve:newest", "enrol:partners approve:newest", "next-customer:readmitted next-partner:widens")
	f("approvals-on block:phone-lost file:phone approve:for-tonight restore:backup", "file:unchanged block:phone-lost approve:newest")
	f("approvals-on file:phone partner-file:uri approve:for-tonight cold-start:next-day approve:for-tonight cold-start:next-day",
		"partner-file:unchanged file:unchanged")
}

func TestKnownOrdersLeadAroundNoProvider(t *testing.T) {
	checkKnownOrders(t, "add-passkey link",
		"reset-code move:provider bypass-provider move:omitted file:first try-forbidden debit:new pay:phone",
		"recover:password move:provider-only bypass-provider trip:sign-in",
		"move:provider keep-trip:completed deliver:elsewhere",
		"move:provider keep-trip:completed deliver:newest file:phone deliver:newest trip:sign-in",
		"move:provider trip:sign-in keep-trip:completed sign-out deliver:newest trip:sign-in",
		"move:provider keep-trip:begun trip:freeze deliver:newest debit:new unblock:newest deliver:newest debit:new",
		"move:provider recover:password trip:thief keep-trip:thief reset-at-provider unblock:newest deliver:newest trip:thief pay:phone",
		"block:court-order move:provider recover:unblock recover:phone trip:thief get-back",
		"move:provider keep-trip:completed move:back deliver:newest trip:freeze try-forbidden pay:passkey",
		"keep-trip:completed move:provider deliver:newest trip:sign-in",
		"file:reset-password move:provider move:back move:back-first try-forbidden move:back-anew try-forbidden unlock:operator pay:phone",
		"move:provider recover:password move:back unblock:newest try-forbidden move:back-anew pay:phone",
		"move:provider file:other-person file:unmarked-person try-forbidden get-back",
		"move:provider trip:sign-in provider-down:debit provider-down:session",
		"provider-down:phone",
		"move:provider readmit",
		"move:provider second-person:back second-person:other-tab second-person:visitor trip:sign-in",
		"move:provider second-person:unfinished debit:new second-person:frozen",
		"move:provider block:phone-lost recover:password unblock:oldest trip:thief debit:new get-back",
		"move:provider trip:freeze recover:phone block:court-order unblock:oldest unblock:newest trip:thief get-back",
		"file:other-person file:tidy move:provider trip:sign-in get-back",
	)
	checkKnownOrders(t, "approvals-on",
		"move:provider try-forbidden reject move:omitted pay:phone",
		"move:provider approve:for-tonight move:omitted trip:sign-in move:provider",
		"move:provider approve:newest move:back-anew try-forbidden trip:sign-in approve:newest try-forbidden unlock:operator pay:phone",
		"recover:password move:provider approve:newest approve:oldest bypass-provider get-back",
		"move:provider approve:newest block:phone-lost recover:password approve:newest unblock:oldest trip:thief get-back",
		"move:provider approve:for-tonight move:back file:other-person approve:newest file:tidy move:provider trip:sign-in get-back",
	)
	checkKnownOrders(t, "add-passkey restore:backup reconcile:whole", "try-forbidden trip:sign-in pay:phone")
	checkKnownOrders(t, "move:provider keep-trip:begun restore:backup", "deliver:newest trip:sign-in")
	checkKnownOrders(t, "file:reset-password move:provider keep-trip:begun new-key", "deliver:newest", "move:back try-forbidden trip:sign-in")
}

// results adds up the sequences of all banks.
type results struct {
	lock                sync.Mutex
	succeeded           map[string]int // by the act's name
	reported            map[string]bool
	sequences           int
	charges, violations int
	backlog             backlogCounts
}

// add returns how many sorts of violation are known if the sequence has a new one, and otherwise 0.
func (r *results) add(s *sequence) int {
	r.lock.Lock()
	defer r.lock.Unlock()
	r.sequences++
	r.charges += s.charges
	r.backlog.add(s)
	for i, step := range s.steps {
		if name, _, _ := strings.Cut(step, ":"); s.succeeded[i] {
			r.succeeded[name]++
		}
	}
	if v := s.violation; v != nil {
		r.violations++
		if !r.reported[v.rule+v.subject] {
			r.reported[v.rule+v.subject] = true
			return len(r.reported)
		}
	}
	return 0
}

// checkLiveness fails a bank that keeps the rules by refusing everything, and an act that no longer fits the product.
func (r *results) checkLiveness(t *testing.T, sequences int) {
	if r.charges < sequences {
		t.Errorf("%d sequences have led to only %d charges", sequences, r.charges)
	}
	for _, a := range acts {
		if r.succeeded[a.name] == 0 {
			t.Errorf("%s has never succeeded", a.name)
		}
	}
}

// checkBacklogStood fails a test whose payments are no longer accepted, or are booked before any act can meet them.
func (r *results) checkBacklogStood(t *testing.T, sequences int) {
	if c := r.backlog; c.stood < sequences/4 || c.booked == 0 || c.doubted == 0 {
		t.Errorf("%d sequences have led to only %v", sequences, c)
	}
}

// shrink leaves out steps for as long as the same violation remains.
func shrink(t *testing.T, s *sequence) *sequence {
	for _, size := range []int{8, 3, 1, 1} {
		for at := len(s.steps) - size; at >= 0; at -= size {
			shorter := run(t, slices.Concat(s.steps[:at], s.steps[at+size:]))[0]
			if v := shorter.violation; v != nil && v.rule == s.violation.rule && v.subject == s.violation.subject {
				s = shorter
			}
		}
	}
	return s
}

func (v *violation) String() string { return "Broken: " + v.rule + ": " + v.detail }

// String returns the flag that replays the sequence, the violation, and the bank's answers.
func (s *sequence) String() string {
	text := fmt.Sprintf("-steps '%s'\n", strings.Join(s.steps, " "))
	if v := s.violation; v != nil {
		text += fmt.Sprintln(v)
	}
	return text + strings.Join(s.trace, "\n")
}
