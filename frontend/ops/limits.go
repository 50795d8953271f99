package ops

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/cluster/phrase"
	"netbank/frontend/money"
	"netbank/frontend/ops/internal/api"
)

// countTiersMax is how long a node that has just started may go on counting its customers. A node that forwards waits longer.
const countTiersMax = 5 * time.Second

// limitsReader is what a Bank has that knows the bank's limits.
type limitsReader interface {
	BankLimits() journal.BankLimits
	CountTiers(context.Context) (counts [journal.Tiers]int, whole bool)
}

var _ limitsReader = (*cluster.Node)(nil)

// limitsView is the limits in force, and the customers whom they are about.
type limitsView struct {
	set       journal.BankLimits
	customers [journal.Tiers]int
	whole     bool
}

func (p *port) currentLimits(ctx context.Context) (v limitsView, _ error) {
	bank, ok := p.Bank.(limitsReader)
	if !ok {
		return v, p.noJournal("subject.this")
	}
	if err := p.catchUp(); err != nil {
		return v, err
	}
	ctx, cancel := context.WithTimeout(ctx, countTiersMax)
	defer cancel()
	v.customers, v.whole = bank.CountTiers(ctx)
	v.set = bank.BankLimits()
	return v, nil
}

// isOwn reports whether a tier has a limit that was set for it alone.
func isOwn(all journal.BankLimits, tier int, kind journal.LimitKind, currency string) bool {
	return slices.ContainsFunc(all, func(l journal.BankLimit) bool { return l.Tier == tier && l.Kind == kind && l.Currency == currency })
}

func (p *port) limits(w http.ResponseWriter, r *http.Request) {
	v, err := p.currentLimits(r.Context())
	if err != nil {
		failWith(w, err)
		return
	}
	out := BankLimits{Partial: !v.whole}
	for tier, n := range v.customers {
		t := TierLimits{Tier: tier, Customers: n, Limits: []BankLimit{}}
		for _, currency := range v.set.Currencies() {
			for i, minor := range v.set.For(tier, currency) {
				if kind := journal.LimitKind(i); minor != journal.NoLimit {
					l := BankLimit{Kind: kind.String(), Currency: currency, Amount: money.Format(minor, currency), Own: isOwn(v.set, tier, kind, currency)}
					t.Limits = append(t.Limits, l)
				}
			}
		}
		out.Tiers = append(out.Tiers, t)
	}
	answer(w, http.StatusOK, out)
}

func (p *port) setLimits(w http.ResponseWriter, r *http.Request) {
	var in BankLimitsRequest
	if !body(w, r, &in) {
		return
	}
	set, err := limitsCommand(&in)
	var v limitsView
	if err == nil {
		v, err = p.currentLimits(r.Context())
	}
	if err != nil {
		failWith(w, err)
		return
	}
	set.Operator = caller(r)
	cmd, raises := &journal.Command{Body: &command.Command_SetBankLimits{SetBankLimits: set}}, v.set.RaisedBy(v.set.After(set))
	p.perform(w, r, action{
		name: journal.VerbLimits, reason: in.Reason, attributes: []any{"limits", set.Detail}, selfAudited: true, concurrent: true, idempotent: true,
		preview: func(*Members) (sentences, error) { return v.preview(set) },
		command: cmd, approval: raises,
		completed: func(done *Change) {
			if !raises { // it does if another operator has lowered the limit meanwhile
				p.findRequest(cmd, done)
			}
		},
	})
}

// limitsCommand converts a request, or returns what is wrong with it.
func limitsCommand(in *BankLimitsRequest) (*command.SetBankLimits, error) {
	set, whom := &command.SetBankLimits{Reason: in.Reason}, "all tiers"
	if in.Tier != nil {
		if *in.Tier < 0 || *in.Tier >= journal.Tiers {
			return nil, api.Invalid("problem.limit-tier", "n", *in.Tier, "max", journal.Tiers-1)
		}
		set.Tier, whom = new(uint32(*in.Tier)), fmt.Sprint("tier ", *in.Tier)
	}
	var details []string
	for i, amounts := range [journal.LimitKinds]map[string]string{in.Payment, in.Day, in.MandateDay} {
		kind := journal.LimitKind(i)
		if len(amounts) > journal.LimitCurrenciesMax {
			return nil, errLimitCurrencies
		}
		for _, currency := range slices.Sorted(maps.Keys(amounts)) {
			if _, ok := money.Exponent(currency); !ok {
				return nil, api.Invalid("problem.limit-currency", "name", kind, "value", api.Quote(currency))
			}
			change, shown := &command.BankLimit{Kind: uint32(kind), Currency: currency, Remove: amounts[currency] == "none"}, "none"
			if !change.Remove {
				var err error
				if change.Minor, err = money.ParseTyped(amounts[currency], currency); err != nil {
					return nil, api.Invalid("problem.limit-amount", "name", kind, "value", api.Quote(amounts[currency]), "currency", currency,
						"max", money.Format(money.MinorMax, currency))
				}
				shown = money.Format(change.Minor, currency)
			}
			set.Changes, details = append(set.Changes, change), append(details, fmt.Sprintf("%v %s=%s", kind, currency, shown))
		}
	}
	if len(set.Changes) == 0 {
		return nil, api.Invalid("problem.limits-empty")
	}
	set.Detail = whom + ": " + strings.Join(details, ", ")
	return set, nil
}

var errLimitCurrencies = api.Invalid("problem.limit-currencies", "max", journal.LimitCurrenciesMax)

// preview says what each limit of a command becomes for each tier, and how many customers that reaches.
func (v *limitsView) preview(set *command.SetBankLimits) (effect sentences, _ error) {
	next := v.set.After(set)
	if len(next.Currencies()) > journal.LimitCurrenciesMax {
		return nil, errLimitCurrencies
	}
	var reached [journal.Tiers]int
	for _, change := range set.Changes {
		kind, currency := journal.LimitKind(change.Kind), change.Currency
		// Tiers for which the same happens share a sentence.
		type step struct {
			key           string
			before, after int64
		}
		var steps []step
		tiers, customers := make(map[step][]string), make(map[step]int)
		for tier, n := range v.customers {
			s := step{"effect.limit", v.set.For(tier, currency)[kind], next.For(tier, currency)[kind]}
			switch {
			case set.Tier != nil && int(*set.Tier) != tier:
				continue
			case set.Tier == nil && isOwn(next, tier, kind, currency):
				s.key = "effect.limit-own"
			default:
				reached[tier] = n
			}
			if tiers[s] == nil {
				steps = append(steps, s)
			}
			tiers[s], customers[s] = append(tiers[s], strconv.Itoa(tier)), customers[s]+n
		}
		for _, s := range steps {
			effect = append(effect, phrase.New(s.key, "tiers", strings.Join(tiers[s], ", "), "customers", money.Grouped(int64(customers[s])),
				"limit", phrase.Word("word.limit", kind.String()), "after", limitText(s.after, currency), "before", limitText(s.before, currency)))
		}
	}
	if slices.Equal(next, v.set) {
		effect = append(effect, phrase.New("effect.settings-same"))
	}
	return append(effect, v.reach(set, reached, v.set.RaisedBy(next))...), nil
}

func (v *limitsView) reach(set *command.SetBankLimits, reached [journal.Tiers]int, raises bool) sentences {
	var n, all int64
	for tier := range reached {
		n, all = n+int64(reached[tier]), all+int64(v.customers[tier])
	}
	reach := phrase.New("effect.limits-reach", "n", money.Grouped(n), "all", money.Grouped(all))
	if n == 0 && all > 0 {
		reach = phrase.Warning(reach)
	}
	effect := sentences{reach}
	if !v.whole {
		effect = append(effect, phrase.New("effect.limits-partial"))
	}
	if set.Tier != nil {
		effect = append(effect, phrase.New("effect.limits-no-tier"))
	}
	if raises {
		return append(effect, phrase.Warning(phrase.New("effect.limits-raised")))
	}
	return append(effect, phrase.New("effect.limits-at-once"))
}

func limitText(minor int64, currency string) *phrase.Phrase {
	if minor == journal.NoLimit {
		return phrase.New("word.limit-none", "currency", currency)
	}
	return phrase.Untranslated(money.Show(minor, currency))
}

// approveLimits is the preview for the second operator. The request may be an hour old, so it is made anew.
func (p *port) approveLimits(ctx context.Context, set *command.SetBankLimits) (sentences, error) {
	v, err := p.currentLimits(ctx)
	if err != nil {
		return nil, err
	}
	return v.preview(set)
}
