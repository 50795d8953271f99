package people

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"netbank/bench/audit"
	"netbank/bench/demo"
	"netbank/bench/load"
)

// The kinds of jobs.
const (
	// Flow is a customer's whole way from the shop and back, including the sign-in.
	Flow = "flow"
	// Confirm is the last part of a flow: customers who have chosen their account send the code and wait for a definite
	// outcome. Everything before is done in preparation.
	Confirm = "confirm"
	// Debit is a payment platform that debits under mandates, and repeats unanswered requests with the same idempotency key.
	Debit = "debit"
	// SignIn is customers who open a payment's link, sign in, look at the confirm page and leave.
	SignIn = "sign-in"
)

// kinds are the steps that each kind of job records.
var kinds = map[string][]step{
	Flow:    {toCreate, toEntry, toWait, toLine, toSignIn, toConfirm, toChoose, toCode, toSend, toResult, toBusy, toWord, toAdmitted},
	Confirm: {toSend, toResult, toBusy, toCode, toWord},
	Debit:   {toDebit},
	SignIn:  {toEntry, toSignIn, toConfirm},
}

// step is a part of a flow that is measured separately. Most steps are one request with its answer.
type step uint8

const (
	toCreate step = iota
	toDebit
	toEntry
	toWait
	toLine
	toSignIn
	toConfirm
	toChoose
	toCode
	toSend
	toResult
	toBusy
	toWord
	toWordProfessional
	toWordMass
	toAdmitted
	toMessage
	toPhone
	toResource
	steps
)

// StepWord is the step from the moment at which a customer first wants to send the code until the bank's definite
// answer, over all tries and pages. Its SLO is that of the job.
const StepWord = "definite word"

// StepWordProfessional and StepWordMass are StepWord for the customers of one tier, in a job with Tiers.
const (
	StepWordProfessional = StepWord + ", professional edition"
	StepWordMass         = StepWord + ", mass edition"
)

// StepLine is the wait of customers in the waiting line, from the first page that showed a place until it was their
// turn or they left.
const StepLine = "waiting line"

// StepSignIn and StepSend are the requests that send the password and the code.
const (
	StepSignIn = "sign in"
	StepSend   = "send code"
)

// StepAdmitted is the visit of a customer who was let in, from the first form to the end. It counts as refused if the
// customer met any refusal, even one after which the payment was made. Customers who neither met one nor sent a code are
// left out: most were still reading when the run ended.
const StepAdmitted = "admitted visit"

func (s step) String() string {
	return [...]string{
		"create", "debit", "sign-in page", "look at the line", StepLine, StepSignIn, "confirm page", "choose account", "code page", StepSend, "result page", "busy page", StepWord,
		StepWordProfessional, StepWordMass, StepAdmitted, "ask for a message", "wait for the message", "resource or poll of a page",
	}[s]
}

// Job describes who makes which requests, when and how often. Apart from demo.json, a process needs nothing else.
// Processes that share a job receive it as JSON.
type Job struct {
	Name string `json:"name"`
	Kind string `json:"kind"`
	Seed uint64 `json:"seed"`

	// Curve and Bursts determine when requests or flows start, whether or not earlier ones have ended: an open loop.
	Curve  load.Curve   `json:"curve,omitempty"`
	Bursts *load.Bursts `json:"bursts,omitempty"`
	// AtOnce replaces Curve: this many requests or flows run at any time, each followed by the next: a closed loop.
	AtOnce int `json:"atOnce,omitempty"`
	// WarmUp is the time before the measured time, and CoolDown, only with a Curve, the time after it. Grace is how
	// long flows that are under way may then continue.
	WarmUp   time.Duration `json:"warmUp"`
	Measure  time.Duration `json:"measure"`
	CoolDown time.Duration `json:"coolDown,omitempty"`
	Grace    time.Duration `json:"grace"`
	// Dismiss makes customers who have not sent a code leave when the load ends, so that only the others use the grace.
	Dismiss bool `json:"dismiss,omitempty"`

	// Terms are those of every payment; zero: random amounts in CNY, to the demo shop.
	Terms Terms `json:"terms,omitzero"`
	// Passkeys has one for each of Customers, if they pay by passkey on a known device.
	Passkeys []Passkey `json:"passkeys,omitempty"`
	// Devices, if there are any, are the job's customers instead of Customers.
	Devices []KnownDevice `json:"devices,omitempty"`
	// Partner creates the payments; zero: the partner of demo.json.
	Partner demo.Partner `json:"partner,omitzero"`
	// InAdvance creates all payments in preparation, with the bank's default lifetime. It is for a Flow with a Curve.
	InAdvance bool `json:"inAdvance,omitempty"`
	// Notify is where the bank sends the webhooks of the job's payments; empty: they have none.
	Notify string `json:"notify,omitempty"`
	// Lifetime is after how long the job's payments expire; 0: the bank's default.
	Lifetime time.Duration `json:"lifetime,omitempty"`
	// BookWithin is the time from a payment's creation to its bookBy; 0: it has none.
	BookWithin time.Duration `json:"bookWithin,omitempty"`
	// Gateway is for customers whom the bank asks for a code by message.
	Gateway Gateway `json:"gateway,omitzero"`

	// Customers are the customers of demo.json that the job may use.
	Customers Range `json:"customers"`
	// Share and Of split the job among processes. This process makes the requests whose number modulo Of is Share, with
	// customers that no other process uses. Of 0 means 1.
	Share int `json:"share"`
	Of    int `json:"of"`
	// Connections limits the open connections to each address, over all processes.
	Connections int `json:"connections"`
	// Number is the number of the first request. Jobs of one run must use different numbers, so that no idempotency key
	// is used twice: the next job starts at Outcome.NextNumber.
	Number int64 `json:"number"`
	// SLO is the time within which an answer has value: the definite outcome of a confirmation, or else the whole
	// request or flow.
	SLO    time.Duration `json:"slo"`
	Habits Habits        `json:"habits"`
	// Trace records each confirmation, sign-in, wait and admission in the Outcome.
	Trace bool `json:"trace,omitempty"`
	// Tiers also records StepWord for each tier of customers, if the job has that step.
	Tiers bool `json:"tiers,omitempty"`
	// Stock is the number of payments that are created in preparation, for SignIn to open. 0: StockDefault.
	Stock int `json:"stock,omitempty"`
	// Mandates are the ids of the mandates under which a job of kind Debit debits, at random. See Consents.
	Mandates []string `json:"mandates,omitempty"`
}

// Range is a part of a list: from index From up to, but not including, To.
type Range struct {
	From int `json:"from"`
	To   int `json:"to"`
}

// Limits of a job.
const (
	StockDefault = 1000
	StockMax     = 1_000_000
	AtOnceMax    = 50_000
)

// Outcome is the result of a job, or of one process's share of it.
type Outcome struct {
	Name string       `json:"name"`
	Load *load.Result `json:"load"`
	// Start is when the warm-up began, by the machine's clock.
	Start time.Time `json:"start"`
	// Told is what clients were told about payments, for the audit. For each client, it is in the order of the answers.
	Told []audit.Told `json:"told"`
	// Unsettled are the payments whose customers sent the code and left without a definite answer.
	Unsettled []string `json:"unsettled"`
	// Confirmations are the confirmations of a job with Trace, including the warm-up, in no particular order.
	Confirmations []Confirmation `json:"confirmations,omitempty"`
	// SignIns are the times, by the machine's clock, at which customers of a job with Trace had signed in, including
	// the warm-up, in no particular order.
	SignIns []time.Time `json:"signIns,omitempty"`
	// Admissions are the customers of a job with Trace who were let in, likewise.
	Admissions []Admission `json:"admissions,omitempty"`
	// Waits has every customer of a job with Trace, likewise.
	Waits []Wait `json:"waits,omitempty"`
	// Devices are those of Job.Devices that have a cookie at the end.
	Devices []KnownDevice `json:"devices,omitempty"`
	// NextNumber is the first number that neither the run nor its preparation has used.
	NextNumber int64 `json:"nextNumber"`
	// UsedCustomers is the number of customers who made requests.
	UsedCustomers int `json:"usedCustomers"`
	// Skipped is how often a customer was passed over because of a payment still under way, or because the current
	// one-time code was already used.
	Skipped int64 `json:"skipped"`
	// Unserved is the number of flows that could not start because no customer was free. They count as failed in Load,
	// but the generator is to blame: a run with many of them is void.
	Unserved int64 `json:"unserved"`
	// Exhausted means that a closed loop ended early because all prepared customers had paid. Load.Elapsed is then
	// shorter.
	Exhausted bool `json:"exhausted,omitempty"`
	// Retries is the number of requests that were sent again, because there was no answer or the bank was busy.
	Retries int64 `json:"retries"`
	// Waited is how often a request had to wait for a connection.
	Waited int64 `json:"waited"`
	// Requests and Connections count those that customers have made, including the warm-up.
	Requests    int64 `json:"requests,omitempty"`
	Connections int64 `json:"connections,omitempty"`
	// Prepared is how long the preparation took.
	Prepared time.Duration `json:"prepared"`
}

// Confirmation is one customer's confirmation with a code, over all tries and pages.
type Confirmation struct {
	Payment string        `json:"payment"`
	Sent    time.Time     `json:"sent"` // when the customer first wanted to send the code, by the machine's clock
	Took    time.Duration `json:"tookNs"`
	// Word is the last definite information that the customer received: a status or audit.Refused. Empty: the customer
	// left without knowing the outcome, after Took.
	Word string `json:"word"`
	Why  string `json:"why,omitempty"` // why it was not completed
	// Came is when the customer arrived, since Outcome.Start.
	Came time.Duration `json:"cameNs"`
	// Again means that one click was not enough: the customer was refused, was asked again, clicked again or gave up.
	Again bool `json:"again,omitempty"`
}

// Void returns an error if the run must not be used.
func (o *Outcome) Void() error {
	if err := o.Load.Void(); err != nil {
		return err
	}
	if float64(o.Unserved) > load.DroppedMax*float64(o.Load.Offered) {
		return fmt.Errorf("people: %s: for %d of %d flows no customer was free whose code is not spent; seed more customers or offer less", o.Name, o.Unserved, o.Load.Offered)
	}
	return nil
}

// Merge adds the outcome of another process's share of the same job. What both were told about a payment is put into an
// order in which one client could have been told, if there is one.
func (o *Outcome) Merge(p *Outcome) error {
	if o.Load == nil || p.Load == nil {
		return fmt.Errorf("people: %s: an outcome without a result cannot be merged", o.Name)
	}
	if err := o.Load.Merge(p.Load); err != nil {
		return fmt.Errorf("people: %s: %w", o.Name, err)
	}
	o.Told = merged(o.Told, p.Told)
	o.Unsettled = append(o.Unsettled, p.Unsettled...)
	o.Confirmations = append(o.Confirmations, p.Confirmations...)
	o.SignIns = append(o.SignIns, p.SignIns...)
	o.Admissions = append(o.Admissions, p.Admissions...)
	o.Waits = append(o.Waits, p.Waits...)
	o.Devices = append(o.Devices, p.Devices...)
	o.NextNumber = max(o.NextNumber, p.NextNumber)
	o.UsedCustomers += p.UsedCustomers
	o.Skipped += p.Skipped
	o.Unserved += p.Unserved
	o.Exhausted = o.Exhausted || p.Exhausted
	o.Retries += p.Retries
	o.Waited += p.Waited
	o.Requests += p.Requests
	o.Connections += p.Connections
	o.Prepared = max(o.Prepared, p.Prepared)
	return nil
}

// Check returns an error if the job is not valid.
func (j *Job) Check() error {
	openFlow := j.Kind == Flow && j.AtOnce == 0
	mayCreateInAdvance := openFlow && j.Lifetime == 0
	switch {
	case kinds[j.Kind] == nil:
		return fmt.Errorf("people: a job of kind %q; there are %s", j.Kind, strings.Join(Kinds(), ", "))
	case j.Measure <= 0 || j.WarmUp < 0 || j.CoolDown < 0 || j.Grace < 0 || j.WarmUp+j.Measure+j.CoolDown > load.MeasureMax || j.Grace > load.MeasureMax:
		return fmt.Errorf("people: %s: %v measured after %v, %v of cool-down and %v of grace; each is positive and in all at most %v", j.Name, j.Measure, j.WarmUp, j.CoolDown, j.Grace, load.MeasureMax)
	case (len(j.Curve) == 0) == (j.AtOnce == 0):
		return fmt.Errorf("people: %s: a job has either a curve or a number at once", j.Name)
	case j.AtOnce < 0 || j.AtOnce > AtOnceMax:
		return fmt.Errorf("people: %s: %d at once; 1 to %d are possible", j.Name, j.AtOnce, AtOnceMax)
	case j.Of < 0 || j.Of > load.SharesMax || j.Share < 0 || j.Share >= j.of():
		return fmt.Errorf("people: %s: share %d of %d; there may be %d, counted from 0", j.Name, j.Share, j.Of, load.SharesMax)
	case j.AtOnce > 0 && j.AtOnce < j.of():
		return fmt.Errorf("people: %s: %d at once cannot be shared by %d processes", j.Name, j.AtOnce, j.of())
	case j.Connections < j.of() || j.Connections > load.ConnectionsMax:
		return fmt.Errorf("people: %s: %d connections for %d processes; each needs one, and %d can be opened", j.Name, j.Connections, j.of(), load.ConnectionsMax)
	case j.Number < 0 || j.SLO < 0 || j.SLO > load.LatencyMax:
		return fmt.Errorf("people: %s: number %d, SLO %v; neither may be negative, and an SLO is at most %v", j.Name, j.Number, j.SLO, load.LatencyMax)
	case j.Stock < 0 || j.Stock > StockMax:
		return fmt.Errorf("people: %s: a stock of %d payments; 0 to %d are possible", j.Name, j.Stock, StockMax)
	case (j.Kind == Debit) != (len(j.Mandates) > 0):
		return fmt.Errorf("people: %s: a job of kind %s with %d mandates; kind %s needs some, and no other has any", j.Name, j.Kind, len(j.Mandates), Debit)
	case len(j.Passkeys) > 0 && len(j.Passkeys) != j.customers():
		return fmt.Errorf("people: %s: %d passkeys for customers %d to %d; each needs one", j.Name, len(j.Passkeys), j.Customers.From, j.Customers.To)
	case j.InAdvance && !mayCreateInAdvance:
		return fmt.Errorf("people: %s: payments in advance need a job of kind %s, with a curve and without a lifetime", j.Name, Flow)
	case j.Gateway.URL != "" && j.of() > 1:
		return fmt.Errorf("people: %s: %d processes cannot share a message gateway; use one", j.Name, j.of())
	case j.Customers.From < 0 || j.people() && j.customers() < j.of():
		return fmt.Errorf("people: %s: customers %d to %d for %d processes; each needs one", j.Name, j.Customers.From, j.Customers.To, j.of())
	}
	if len(j.Curve) > 0 {
		if err := j.Curve.Check(); err != nil {
			return fmt.Errorf("people: %s: %w", j.Name, err)
		}
	}
	if j.Bursts != nil {
		if err := j.Bursts.Check(); err != nil {
			return fmt.Errorf("people: %s: %w", j.Name, err)
		}
	}
	return j.Habits.check()
}

// Kinds returns the kinds of jobs.
func Kinds() []string { return slices.Sorted(maps.Keys(kinds)) }

// steps returns the steps that the job records.
func (j *Job) steps() []step {
	all := kinds[j.Kind]
	if j.Gateway.URL != "" {
		all = slices.Concat(all, []step{toMessage, toPhone})
	}
	if j.Habits.Browser {
		all = slices.Concat(all, []step{toResource})
	}
	if j.Tiers && slices.Contains(all, toWord) {
		return slices.Concat(all, []step{toWordProfessional, toWordMass})
	}
	return all
}

func (j *Job) of() int { return max(j.Of, 1) }

// customers returns how many customers the job may use, in all processes.
func (j *Job) customers() int { return cmp.Or(len(j.Devices), j.Customers.To-j.Customers.From) }

// share returns how many of all things belong to this process, if they are dealt out in turn.
func (j *Job) share(all int) int { return (all - j.Share + j.of() - 1) / j.of() }

// ByCustomers reports whether customers make the requests of a kind of job, and not a partner's programs.
func ByCustomers(kind string) bool { return kind != Debit }

// people reports whether customers make the job's requests.
func (j *Job) people() bool { return ByCustomers(j.Kind) }

// Arrivals returns the number of arrivals of an open loop, in all shares together and including the warm-up. A job of
// kind Confirm needs as many customers.
func (j *Job) Arrivals() (int64, error) {
	all := *j
	all.Share, all.Of = 0, 1
	s, err := all.schedule()
	if err != nil {
		return 0, err
	}
	n := int64(0)
	for {
		if _, _, ok := s.Next(); !ok {
			return n, nil
		}
		n++
	}
}

// schedule draws the arrivals of this process's share.
func (j *Job) schedule() (*load.Schedule, error) {
	curve, end := j.Curve, j.WarmUp+j.Measure+j.CoolDown
	if j.Bursts != nil {
		var err error
		if curve, err = j.Bursts.Curve(j.Seed, curve, end); err != nil {
			return nil, fmt.Errorf("people: %s: %w", j.Name, err)
		}
	}
	s, err := load.NewSchedule(j.Seed, curve, end)
	if err != nil {
		return nil, fmt.Errorf("people: %s: %w", j.Name, err)
	}
	return s, s.Share(j.Share, j.of())
}
