package statement

import (
	"encoding/csv"
	"encoding/json"
	"fmt"
	"strconv"

	"netbank/cluster/journal"
	"netbank/frontend/internal/spreadsheet"
	"netbank/frontend/money"
)

// row is a line as JSON and CSV show it.
type row struct {
	Partner    uint32 `json:"partnerId"`
	Time       string `json:"time"`
	Payment    string `json:"paymentId"`
	Kind       string `json:"kind"`
	Status     string `json:"status"`
	Reason     string `json:"reason,omitempty"`
	Correction bool   `json:"correction"`
	Currency   string `json:"currency"`
	Amount     string `json:"amount"`
	Net        string `json:"net"`
	EndToEndID string `json:"endToEndIdentification,omitempty"`
	Mandate    string `json:"mandateId,omitempty"`
	Original   string `json:"originalPaymentId,omitempty"`
	Reference  string `json:"bankReference,omitempty"`
	Payee      string `json:"payeeAccount"`
}

func (s *Statement) row(l *journal.StatementLine) row {
	currency := l.Amount.Currency
	r := row{
		Partner: uint32(l.Partner), Time: s.time(l.At), Payment: l.Payment.String(), Kind: l.Kind.String(), Status: l.Status.String(),
		Reason: l.Reason.String(), Correction: l.Correction, Currency: currency, Amount: money.Format(l.Amount.Minor, currency),
		Net: money.Format(l.Net, currency), EndToEndID: l.EndToEndID, Reference: l.RRN, Payee: l.CreditorAccount,
	}
	switch l.Kind {
	case journal.KindDebit:
		r.Mandate = l.Parent.String()
	case journal.KindRefund:
		r.Original = l.Parent.String()
	}
	return r
}

// figure is one of a currency's totals.
type figure struct {
	name string
	journal.Sum
}

// figures returns the totals with the signs of their lines' net amounts, so that the first four add up to the fifth.
func (t *total) figures() []figure {
	redirect, debit, refund := t.Settled[journal.KindRedirect], t.Settled[journal.KindDebit], t.Settled[journal.KindRefund]
	refund.Minor = -refund.Minor
	corrections := journal.Sum{Count: t.Credited.Count + t.Debited.Count, Minor: t.Credited.Minor - t.Debited.Minor}
	net := journal.Sum{Count: redirect.Count + debit.Count + refund.Count + corrections.Count, Minor: t.Net()}
	return []figure{{"redirect", redirect}, {"debit", debit}, {"refund", refund}, {"corrections", corrections}, {"net", net}, {"inDoubt", t.inDoubt}}
}

// jsonWriter writes one object, with each line of the statement on a line of text. Only rows have texts that need escaping.
type jsonWriter struct {
	*Statement
	rows *json.Encoder
}

func newJSON(s *Statement) writer {
	h, until := &s.head, "to"
	fmt.Fprintf(&s.out, `{"date":%q,"status":%q,"final":%t,`, h.Day, s.Status(), s.Status() == statusFinal)
	if s.partner != journal.WholeBank {
		fmt.Fprintf(&s.out, `"partnerId":%d,`, s.partner)
	}
	if h.Gap != journal.GapNone {
		fmt.Fprintf(&s.out, `"gap":%q,`, h.Gap)
	}
	if h.To == 0 {
		until = "asOf"
	}
	fmt.Fprintf(&s.out, `"from":%q,%q:%q,"lines":[`, s.time(h.From), until, s.time(s.until()))
	return jsonWriter{s, json.NewEncoder(&s.out)}
}

func (w jsonWriter) line(l *journal.StatementLine) error {
	if w.lines > 0 {
		w.out.WriteByte(',')
	}
	w.out.WriteByte('\n')
	if err := w.rows.Encode(w.row(l)); err != nil {
		return err
	}
	w.out.Truncate(w.out.Len() - 1) // the encoder's newline would come before the comma
	return nil
}

func (w jsonWriter) end() error {
	w.out.WriteString("\n],\"totals\":[")
	for i, t := range w.sortedTotals() {
		if i > 0 {
			w.out.WriteByte(',')
		}
		fmt.Fprintf(&w.out, "\n"+`{"currency":%q`, t.Currency)
		for _, f := range t.figures() {
			fmt.Fprintf(&w.out, `,%q:{"count":%d,"amount":%q}`, f.name, f.Count, money.Format(f.Minor, t.Currency))
		}
		w.out.WriteByte('}')
	}
	fmt.Fprintf(&w.out, "\n],\"lineCount\":%d}\n", w.lines)
	return nil
}

// The columns of the CSV. Totals have columns of their own, so that the sum of the column net is the day's.
const (
	columnRecord = iota
	columnDate
	columnPartner
	columnTime
	columnPayment
	columnKind
	columnStatus
	columnReason
	columnCorrection
	columnCurrency
	columnAmount
	columnNet
	columnEndToEndID
	columnMandate
	columnOriginal
	columnReference
	columnPayee
	columnCount
	columnTotal
	columns
)

type csvRecord [columns]string

// csvWriter writes one table (RFC 4180): a header, the lines, the totals, and a last record that shows that nothing is missing.
type csvWriter struct {
	*Statement
	table *csv.Writer
	date  string
}

func newCSV(s *Statement) writer {
	s.out.WriteString(spreadsheet.ByteOrderMark + "record,date,partnerId,time,paymentId,kind,status,reason,correction,currency,amount,net," +
		"endToEndIdentification,mandateId,originalPaymentId,bankReference,payeeAccount,count,total\r\n")
	w := csvWriter{s, csv.NewWriter(&s.out), s.head.Day.String()}
	w.table.UseCRLF = true
	return w
}

func (w csvWriter) write(r csvRecord, partner journal.PartnerID) error {
	if r[columnDate] = w.date; partner != journal.WholeBank {
		r[columnPartner] = strconv.FormatUint(uint64(partner), 10)
	}
	return w.table.Write(r[:])
}

func (w csvWriter) line(l *journal.StatementLine) error {
	r := w.row(l)
	return w.write(csvRecord{
		columnRecord: "line", columnTime: r.Time, columnPayment: r.Payment, columnKind: r.Kind, columnStatus: r.Status, columnReason: r.Reason,
		columnCorrection: strconv.FormatBool(r.Correction), columnCurrency: r.Currency, columnAmount: r.Amount, columnNet: r.Net,
		columnEndToEndID: spreadsheet.Text(r.EndToEndID), columnMandate: r.Mandate, columnOriginal: r.Original,
		columnReference: spreadsheet.Text(r.Reference), columnPayee: spreadsheet.Text(r.Payee),
	}, l.Partner)
}

func (w csvWriter) end() error {
	for _, t := range w.sortedTotals() {
		for _, f := range t.figures() {
			_ = w.write(csvRecord{ // the table remembers an error
				columnRecord: "total", columnKind: f.name, columnCurrency: t.Currency, columnCount: strconv.FormatUint(f.Count, 10),
				columnTotal: money.Format(f.Minor, t.Currency),
			}, w.partner)
		}
	}
	_ = w.write(csvRecord{
		columnRecord: "end", columnTime: w.time(w.until()), columnStatus: w.Status(), columnReason: w.head.Gap.String(),
		columnCount: strconv.FormatUint(w.lines, 10),
	}, w.partner)
	w.table.Flush()
	return w.table.Error()
}
