package scaling

import (
	"context"
	"errors"

	"netbank/cluster/phrase"
	"netbank/cluster/scaling/expansion"
)

// WorkersMax is the largest number of workers that a provider can be asked for.
const WorkersMax = expansion.WorkersMax

// Order tells a provider how many workers to run.
type Order struct {
	Workers int    // number of workers that are to run, 0 to WorkersMax
	Fence   uint64 // the target's fence; later targets have higher ones
	// Holds reports whether the order is still valid. A provider must call it before it repeats an attempt. nil means
	// that the order is valid.
	Holds func() bool
}

// Standing is the state that a provider reports.
type Standing struct {
	Wanted  int // workers that it was told to run
	Running int // workers that run, and those that start if it cannot tell them apart; -1 if unknown
	Leaving int // workers that still run, but have been told to end; not included in Running
	// Instances lists the workers, if the provider can distinguish them.
	Instances []Instance
	// Condition is what the provider says about workers that do not run yet; it may be empty.
	Condition string
	// ConditionPhrase is the same for translation; it may be nil.
	ConditionPhrase *phrase.Phrase
	// Stuck is why they will not run until somebody acts; nil if nothing says so.
	Stuck *Fault
}

// Present returns how many workers may have customers.
func (s Standing) Present() int {
	if s.Running < 0 {
		return s.Wanted + s.Leaving
	}
	return s.Running + s.Leaving
}

// Instance is one worker, as reported by its provider.
type Instance struct {
	Name    string
	Process int // process id; 0 if unknown
	Leaving bool
}

// Provider runs workers. Its methods are called one at a time, and must return when the context ends. If an operator
// can do something about an error, it is a *Fault.
type Provider interface {
	// Name returns the provider's name, a single word.
	Name() string
	// Scale changes the number of running workers. It returns as soon as the workers have been requested, long before
	// they serve. Repeating an order has no further effect.
	Scale(context.Context, Order) error
	// Status returns the present state.
	Status(context.Context) (Standing, error)
}

// Ownable is a Provider whose workers may be controlled by something else.
type Ownable interface {
	Provider
	// Free returns a *Fault if they are. If it cannot find out now, Passes reports true of its error. It must return when
	// the context ends.
	Free(context.Context) error
}

// Bounded is a Provider that cannot run WorkersMax workers.
type Bounded interface {
	Provider
	// Most returns the largest number of workers that it can run.
	Most() int
}

// Housed is a Provider whose workers are processes of this node, as far as a service manager knows: it kills them when
// the node has ended.
type Housed interface {
	Provider
	// EndOwn tells the workers that this process has started to end, and waits until they have answered the requests that
	// they have. When ctx is done, it kills the remaining ones.
	EndOwn(ctx context.Context) error
}

// MostOf returns the largest number of workers that a provider can be asked for.
func MostOf(p Provider) int {
	if b, ok := p.(Bounded); ok {
		return b.Most()
	}
	return WorkersMax
}

// Fault is a failure of a provider, with a remedy for the operator.
type Fault struct {
	What   string
	Remedy string
	Err    error // the cause; may be nil
	// Passing means that the next attempt may succeed although nobody has done anything.
	Passing bool
	// WhatPhrase and RemedyPhrase are What and Remedy for translation; they may be nil.
	WhatPhrase, RemedyPhrase *phrase.Phrase
}

func (f *Fault) Error() string { return "scaling: " + f.What + "; " + f.Remedy }

// Explain implements phrase.Explainer.
func (f *Fault) Explain() *phrase.Phrase {
	return phrase.Join("join.clauses", f.WhatPhrase, f.RemedyPhrase)
}

// Unwrap returns the cause.
func (f *Fault) Unwrap() error { return f.Err }

// Passes reports whether the next attempt may succeed although nobody has done anything.
func Passes(err error) bool {
	var f *Fault
	return err != nil && (!errors.As(err, &f) || f.Passing)
}

// ErrOvertaken means that the provider has received an order with a higher fence. Nothing was done.
var ErrOvertaken = errors.New("scaling: a later order has already been carried out; nothing was done")

func fault(err error, what, remedy *phrase.Phrase) *Fault {
	return &Fault{What: what.Text, Remedy: remedy.Text, WhatPhrase: what, RemedyPhrase: remedy, Err: err}
}

// passing is a fault that may end by itself.
func passing(err error, what *phrase.Phrase) *Fault {
	f := fault(err, what, phrase.New("scaling.do.check-network"))
	f.Passing = true
	return f
}

func (o Order) holds() bool { return o.Holds == nil || o.Holds() }

func (o Order) check() error {
	if o.Workers < 0 || o.Workers > WorkersMax {
		return fault(nil, phrase.New("scaling.out-of-range", "n", o.Workers, "max", WorkersMax), phrase.New("scaling.do.fewer"))
	}
	return nil
}
