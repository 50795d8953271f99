package api

import (
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/phrase"
	"netbank/cluster/scaling/expansion"
)

// Levels are the names of the levels, by number.
var Levels = [...]string{"normal", "reserve", "emergency"}

// LevelName returns the name of a level.
func LevelName(level uint32) string { return Levels[min(level, journal.LevelEmergency)] }

// Scale is the answer of GET /api/v1/scale.
type Scale struct {
	Node    uint32 `json:"node"`   // that is asked
	Leader  uint32 `json:"leader"` // 0: none is known
	Leading bool   `json:"leading"`
	Workers Lever  `json:"workers"`
	Level   Lever  `json:"level"`
	// Ceilings are the most calls inside the core at the levels normal, reserve and emergency.
	Ceilings [3]int `json:"ceilings"`
	Approval bool   `json:"approval"` // every request needs a second operator
	Provider Runner `json:"provider"`
	// Balancers says why a balancer does not have the list of workers.
	Balancers string `json:"balancers,omitempty"`
	// NoTraffic says that nothing tells a balancer of the workers: it must find them by itself.
	NoTraffic bool   `json:"noTraffic,omitempty"`
	Nodes     []Node `json:"nodes"` // the workers that are members, as the cluster page has them
	// Limit is the present bottleneck; missing on nodes that do not lead.
	Limit *Limit `json:"limit,omitempty"`
	Auto  Auto   `json:"auto"`
	// Health is the verdict on the whole cluster, whose remedy says whether scaling would help; missing: it is good.
	Health *Health `json:"health,omitempty"`

	BalancersPhrase *phrase.Phrase `json:"balancersPhrase,omitempty"`
}

// Limit is the present bottleneck, and how busy the front end is in percent, as the mean of the nodes that serve
// customers.
type Limit struct {
	What        string `json:"what"` // unknown, none, core, sign-in, processor or connections
	Text        string `json:"text"` // in a few words
	WorkersHelp bool   `json:"workersHelp"`
	Nodes       int    `json:"nodes"`
	SignIn      int    `json:"signIn"`
	Processor   int    `json:"processor"`
	Connections int    `json:"connections"`

	Phrase *phrase.Phrase `json:"phrase,omitempty"` // of Text
}

// Auto is automatic expansion.
type Auto struct {
	On    bool   `json:"on"`
	Min   int    `json:"min"`
	Max   int    `json:"max"`
	Doing string `json:"doing,omitempty"` // what it does, or why it does nothing; only on the leader

	DoingPhrase *phrase.Phrase `json:"doingPhrase,omitempty"`
}

// Advice says whether more workers would help; empty: there is no bottleneck, or it is not known.
func (l *Limit) Advice() string { return LimitAdviceOf(l).String() }

// LimitAdviceOf is the phrase of Advice.
func LimitAdviceOf(l *Limit) *phrase.Phrase {
	switch {
	case l.WorkersHelp:
		return phrase.New("advice.workers-help")
	case l.What == expansion.LimitCore.String(), l.What == expansion.LimitMessages.String(), l.What == expansion.LimitIdentityProvider.String():
		return phrase.New("advice.workers-useless")
	}
	return nil
}

// Lever is the state of one setting.
type Lever struct {
	Fence   uint64 `json:"fence"`  // must be sent with a change
	Wished  bool   `json:"wished"` // an operator has set a target
	Value   uint32 `json:"value"`  // workers, or the level
	Base    uint32 `json:"base"`   // value after a temporary change
	Wish    *Wish  `json:"wish,omitempty"`
	Pending *Wish  `json:"pending,omitempty"` // waits for approval
	Floor   uint32 `json:"floor,omitempty"`   // the least value that the active plan and the campaigns need; Value is never below
}

// Wish is the target that an operator has set for a setting.
type Wish struct {
	Number   uint64     `json:"number"`
	Value    uint32     `json:"value"`
	At       time.Time  `json:"at"`
	Until    *time.Time `json:"until,omitempty"`
	Reason   string     `json:"reason,omitempty"`
	Operator string     `json:"operator,omitempty"` // empty: a temporary change ended
	Approver string     `json:"approver,omitempty"`
	Request  uint64     `json:"request,omitempty"` // its number in Approvals, while it waits
}

// Runner is the provider of workers, as the leader sees it.
type Runner struct {
	Name     string `json:"name"`  // empty: there is no provider
	Known    bool   `json:"known"` // it has answered this leader; otherwise the numbers are meaningless
	Wanted   int    `json:"wanted"`
	Running  int    `json:"running"` // -1: it does not know
	Leaving  int    `json:"leaving"`
	Problem  string `json:"problem,omitempty"`
	Remedy   string `json:"remedy,omitempty"`
	Failures int    `json:"failures"`
	Max      *int   `json:"max,omitempty"` // the most workers that it can run; missing: not known
	// Condition is what the provider says about workers that do not run yet.
	Condition string `json:"condition,omitempty"`
	// Again is the time of the next attempt.
	Again     *time.Time `json:"again,omitempty"`
	Instances []Instance `json:"instances"`

	ProblemPhrase   *phrase.Phrase `json:"problemPhrase,omitempty"`
	RemedyPhrase    *phrase.Phrase `json:"remedyPhrase,omitempty"`
	ConditionPhrase *phrase.Phrase `json:"conditionPhrase,omitempty"`
}

// Instance is one worker, as its provider knows it.
type Instance struct {
	Name    string `json:"name"`
	Process int    `json:"process,omitempty"`
	Leaving bool   `json:"leaving"`
}

// WishRequest sets a target. It is the body of POST /api/v1/scale/{lever}.
type WishRequest struct {
	Fence      uint64 `json:"fence"` // Lever.Fence, as last read
	Value      uint32 `json:"value"` // workers, or 0 normal, 1 reserve, 2 emergency
	ForSeconds int64  `json:"forSeconds"`
	Reason     string `json:"reason"`
	// Approval makes the request wait for a second operator even if that is not required.
	Approval bool `json:"approval,omitempty"`
}

// ApproveRequest is the body of POST /api/v1/scale/{lever}/approve.
type ApproveRequest struct {
	Number uint64 `json:"number"` // Wish.Number of the pending request
	Reason string `json:"reason"`
}

// Policy is the answer of GET /api/v1/policy: the admission policy in force.
type Policy struct {
	Version  uint64             `json:"version"`  // to be named by who sets another; 0: nothing was ever set, and the configuration counts
	Shares   map[string]float64 `json:"shares"`   // of the seats, guaranteed to each class
	Weights  map[string]float64 `json:"weights"`  // of partners, by their numbers, where it is not 1
	Seats    int                `json:"seats"`    // the most that may be inside the core at the normal level; 0: see SeatsDerived
	SeatsMax int                `json:"seatsMax"` // the most that may be set
	Closed   []string           `json:"closed"`   // classes that are kept out
	// SeatsDerived takes the place of Seats while the ceiling follows from CoreCapacity.
	SeatsDerived int `json:"seatsDerived,omitempty"`
	// RedirectShare is the part of the core's capacity that redirect customers get during a rush of express debits.
	RedirectShare float64 `json:"redirectShare,omitempty"`
	// LineWaitMaxSeconds is the longest expected wait for which a customer may join the line; 0 allows any.
	LineWaitMaxSeconds int `json:"lineWaitMaxSeconds,omitempty"`
	// ProviderRate is how many sign-ins a second the identity provider can spare according to an operator; 0 if none says.
	ProviderRate int `json:"providerRate,omitempty"`
	// CoreCapacity is how many payments a second the core can do according to an operator; 0 if none says.
	CoreCapacity int        `json:"coreCapacity,omitempty"`
	At           *time.Time `json:"at,omitempty"`
	Reason       string     `json:"reason,omitempty"`
	Operator     string     `json:"operator,omitempty"`
}

// PolicyRequest is the body of POST /api/v1/policy. It replaces the whole policy, except for a redirect share, a
// capacity, a longest wait or a provider's rate that is left out.
type PolicyRequest struct {
	Fence   uint64             `json:"fence"` // Policy.Version as it was seen
	Shares  map[string]float64 `json:"shares"`
	Weights map[string]float64 `json:"weights"`
	Seats   int                `json:"seats"`
	Closed  []string           `json:"closed"`
	Reason  string             `json:"reason"`
	// RedirectShare is nil to keep the present value.
	RedirectShare *float64 `json:"redirectShare,omitempty"`
	// CoreCapacity is nil to keep the present value, and 0 to clear it.
	CoreCapacity *int `json:"coreCapacity,omitempty"`
	// LineWaitMaxSeconds is nil to keep the present value, and 0 to clear it.
	LineWaitMaxSeconds *int `json:"lineWaitMaxSeconds,omitempty"`
	// ProviderRate is nil to keep the present value, and 0 to clear it.
	ProviderRate *int `json:"providerRate,omitempty"`
}
