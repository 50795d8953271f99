package report

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"netbank/cluster/journal"
	"netbank/frontend/money"
)

// Statements is the part of the cluster that a report's amounts come from. *cluster.Node implements it.
type Statements interface {
	StatementHeadSeen(partner journal.PartnerID, day journal.Day) (journal.StatementHead, error)
}

// Amounts are the sums of a month's daily statements in one currency, as decimal numbers. Refund is negative, and Net is the
// sum of the four before it.
type Amounts struct {
	Partner     *Partner `json:"partner,omitempty"` // only in Report.PartnerAmounts
	Currency    string   `json:"currency"`
	Redirect    string   `json:"redirect"`
	Debit       string   `json:"debit"`
	Refund      string   `json:"refund"`
	Corrections string   `json:"corrections"`
	Net         string   `json:"net"`
}

// addAmounts reads one day at a time, so that entries are applied in between.
func (s *Source) addAmounts(r *Report, partner journal.PartnerID) error {
	var all, byPartner []journal.StatementTotal
	for day := journal.Day(r.Month); day < journal.Day(r.Month.Next()) && s.Statements != nil; day++ {
		h, err := s.Statements.StatementHeadSeen(partner, day)
		if err != nil || h.Since == 0 {
			return err
		}
		r.AmountsSince = h.Since.Time().Truncate(time.Second).In(r.From.Location())
		for _, t := range h.Totals {
			if partner == journal.WholeBank {
				byPartner = addTotal(byPartner, t)
			}
			t.Partner = journal.WholeBank
			all = addTotal(all, t)
		}
	}
	for i := range all {
		r.Amounts = append(r.Amounts, amountsOf(&all[i], nil))
	}
	for i := range byPartner {
		p, _ := s.Statistics.Partner(byPartner[i].Partner)
		r.PartnerAmounts = append(r.PartnerAmounts, amountsOf(&byPartner[i], &Partner{uint32(byPartner[i].Partner), p.Name}))
	}
	return nil
}

// addTotal keeps all in the order of partners and currencies.
func addTotal(all []journal.StatementTotal, t journal.StatementTotal) []journal.StatementTotal {
	i, found := slices.BinarySearchFunc(all, t, func(a, b journal.StatementTotal) int {
		return cmp.Or(cmp.Compare(a.Partner, b.Partner), strings.Compare(a.Currency, b.Currency))
	})
	if !found {
		return slices.Insert(all, i, t)
	}
	all[i].Add(&t)
	return all
}

func amountsOf(t *journal.StatementTotal, p *Partner) Amounts {
	decimal := func(minor int64) string { return money.Format(minor, t.Currency) }
	return Amounts{
		Partner: p, Currency: t.Currency, Redirect: decimal(t.Settled[journal.KindRedirect].Minor), Debit: decimal(t.Settled[journal.KindDebit].Minor),
		Refund: decimal(-t.Settled[journal.KindRefund].Minor), Corrections: decimal(t.Credited.Minor - t.Debited.Minor), Net: decimal(t.Net()),
	}
}

func amounts(r *Report, w words) *section {
	if len(r.Amounts) == 0 {
		return nil
	}
	const columns = "currency" + channelColumns + " amounts.corrections amounts.net"
	s := &section{ID: "amounts", Notes: w.all("amounts.note")}
	s.Tables = []*table{amountsTable(w.T("amounts.table"), w.all(columns), r.Amounts)}
	if len(r.PartnerAmounts) > 0 {
		s.Tables = append(s.Tables, amountsTable(w.T("amounts.partners"), w.all("partner partner-id "+columns), r.PartnerAmounts))
	}
	if r.AmountsSince.After(r.From) {
		s.Figures = []figure{{Label: w.T("counted-since"), Value: moment(r.AmountsSince)}}
	}
	return s
}

func amountsTable(caption string, columns []string, all []Amounts) *table {
	t := &table{Caption: caption, Columns: columns}
	for _, a := range all {
		var row []cell
		if a.Partner != nil {
			id := strconv.FormatUint(uint64(a.Partner.ID), 10)
			row = append(row, name(a.Partner.Name), cell{Text: id, Raw: id, Number: true})
		}
		t.Rows = append(t.Rows, append(row, label(a.Currency), amount(a.Redirect), amount(a.Debit), amount(a.Refund), amount(a.Corrections), amount(a.Net)))
	}
	return t
}

// amount shows a decimal number with its digits in groups of three.
func amount(decimal string) cell {
	text := decimal
	whole, _, _ := strings.Cut(decimal, ".")
	if n, err := strconv.ParseInt(whole, 10, 64); err == nil && n != 0 { // "-0.50" would lose its sign
		text = money.Grouped(n) + decimal[len(whole):]
	}
	return cell{Text: text, Raw: decimal, Number: true}
}
