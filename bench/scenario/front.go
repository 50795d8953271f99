package scenario

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"netbank/bench/report"
)

// Front is a process, such as another project's limiter, between customers and a bank without admission control of its
// own. It is an arm of the scenarios that have arms.
type Front struct {
	Name string // of the arm: lower-case letters, digits and hyphens
	// Command is a program with its arguments. It is called with the additional flags --listen and --bank and an
	// address for each. It must forward requests from the first to the second, and end on SIGTERM.
	Command []string
	Proxy   Proxy // instead of Command
}

// FrontsMax limits the fronts of one run.
const FrontsMax = 8

var frontName = regexp.MustCompile(`^[a-z0-9][a-z0-9-]{0,39}$`)

// ReadFront parses NAME=PROGRAM ARGUMENTS. Arguments are separated by blanks and cannot contain any.
func ReadFront(text string) (Front, error) {
	name, command, ok := strings.Cut(text, "=")
	f := Front{Name: name, Command: strings.Fields(command)}
	if !ok || !frontName.MatchString(name) || len(f.Command) == 0 {
		return Front{}, fmt.Errorf("scenario: a front of %q; write NAME=PROGRAM ARGUMENTS, with a name of up to 40 lower-case letters, digits and hyphens", text)
	}
	return f, nil
}

func (f *Front) String() string { return f.Name + "=" + strings.Join(f.Command, " ") }

// front returns the front of an arm, or nil if customers reach the bank directly.
func (o *Options) front(arm string) *Front {
	if i := slices.IndexFunc(o.Fronts, func(f Front) bool { return f.Name == arm }); i >= 0 {
		return &o.Fronts[i]
	}
	return nil
}

// checkFronts returns an error if the fronts and arms are not valid.
func (o *Options) checkFronts() error {
	if len(o.Fronts) > FrontsMax {
		return fmt.Errorf("scenario: %d fronts; up to %d in one run", len(o.Fronts), FrontsMax)
	}
	for i, f := range o.Fronts {
		if f.Name == armWord(report.ArmOn) || f.Name == armWord(report.ArmOff) || o.front(f.Name) != &o.Fronts[i] {
			return fmt.Errorf("scenario: two arms are called %q; give the front another name", f.Name)
		}
	}
	for _, arm := range o.Arms {
		if arm != report.ArmOn && arm != report.ArmOff && o.front(arm) == nil {
			return fmt.Errorf("scenario: there is no arm %q; there are %q, %q and the given fronts", arm, report.ArmOn, report.ArmOff)
		}
	}
	return nil
}

// bankOf returns the bank for an arm.
func (b *bench) bankOf(arm string) Bank {
	bank := Bank{AdmissionOff: arm != report.ArmOn, PasswordHash: "cheap"}
	if b.RealHashes {
		bank.PasswordHash = "standard"
	}
	if f := b.front(arm); f != nil {
		bank.Front, bank.Proxy = f.Command, f.Proxy
	}
	if b.Postgres {
		bank.HistoryRows = b.HistoryRows
	}
	return bank
}

// frontHeadlines adds a headline for each front that compares it with the bank's own admission control, if both were
// measured. name returns the name of an arm's phase, and figure names the compared value.
func (b *bench) frontHeadlines(figure string, name func(arm string) string) {
	on := b.result.Phase(name(report.ArmOn))
	for _, f := range b.Fronts {
		if p := b.result.Phase(name(f.Name)); p != nil && on != nil {
			b.headline(report.Headline{
				Name: figure + ": " + f.Name, Value: p.GoodputPercent, Unit: "% of the peak", Against: "with the bank's own admission control", Baseline: on.GoodputPercent,
				Text: "The bank's own admission control is off, and another program is in front of the bank. The notes say which.",
			})
		}
		b.noteFront(&f)
	}
}

func (b *bench) noteFront(f *Front) {
	b.note("In the arm %q, the bank's own admission control is off, and this program runs as a separate process between the customers and the bank: %s.", f.Name, f.describe())
}

func (f *Front) describe() string {
	switch f.Proxy.Peer {
	case HAProxy:
		queue := "250 ms"
		if f.Proxy.Queues {
			queue = "60 s"
		}
		return fmt.Sprintf("HAProxy with maxconn %d for confirmations, and a priority queue of %s", f.Proxy.MaxConn, queue)
	case Envoy:
		return "Envoy with adaptive concurrency for confirmations"
	}
	return strings.Join(f.Command, " ")
}

// armWord returns an arm as part of a name.
func armWord(arm string) string { return strings.TrimPrefix(arm, "admission ") }
