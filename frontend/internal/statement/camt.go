package statement

import (
	"encoding/hex"
	"encoding/xml"
	"fmt"
	"strings"

	"netbank/cluster/journal"
	"netbank/frontend/money"
)

// camtWriter writes ISO 20022's BankToCustomerStatement, version 08. Each partner has an account in each currency, which opens
// at zero every day. Only entries have texts that need escaping.
type camtWriter struct {
	*Statement
	entries  *xml.Encoder
	totals   map[account]*journal.StatementTotal
	open     account // whose element Stmt is open; zero: none
	standing string
	booked   int // entries so far, in Booked
}

type account struct {
	partner  journal.PartnerID
	currency string
}

// noCurrency is the code of ISO 4217 for "no currency". An empty statement has it, because the schema demands a balance.
const noCurrency = "XXX"

// The types below have their elements in the order of the schema.

type camtEntry struct {
	XMLName     xml.Name        `xml:"Ntry"`
	Amount      camtAmount      `xml:"Amt"`
	Side        string          `xml:"CdtDbtInd"`
	Reversal    bool            `xml:"RvslInd,omitempty"`
	Status      string          `xml:"Sts>Cd"`
	Booked      *camtTime       `xml:"BookgDt"`
	Value       *camtTime       `xml:"ValDt"`
	Reference   string          `xml:"AcctSvcrRef,omitempty"`
	Kind        string          `xml:"BkTxCd>Prtry>Cd"`
	Transaction camtTransaction `xml:"NtryDtls>TxDtls"`
	Note        string          `xml:"AddtlNtryInf"`
}

type camtAmount struct {
	Value    string `xml:",chardata"`
	Currency string `xml:"Ccy,attr"`
}

type camtTime struct {
	Day string `xml:"Dt,omitempty"`
	At  string `xml:"DtTm,omitempty"`
}

type camtTransaction struct {
	EndToEndID string         `xml:"Refs>EndToEndId,omitempty"`
	Payment    string         `xml:"Refs>TxId"`
	Mandate    string         `xml:"Refs>MndtId,omitempty"`
	Original   *camtReference `xml:"Refs>Prtry"`
	Debtor     *camtAccount   `xml:"RltdPties>DbtrAcct"`
	Creditor   *camtAccount   `xml:"RltdPties>CdtrAcct"`
}

type camtReference struct {
	Type string `xml:"Tp"`
	Text string `xml:"Ref"`
}

type camtAccount struct {
	Number string `xml:"Id>Othr>Id"`
}

func newCamt(s *Statement) writer {
	w := &camtWriter{Statement: s, entries: xml.NewEncoder(&s.out), totals: make(map[account]*journal.StatementTotal)}
	for i := range s.head.Totals {
		t := &s.head.Totals[i]
		w.totals[account{t.Partner, t.Currency}] = t
	}
	w.standing = strings.TrimSpace(s.Status() + " " + s.head.Gap.String())
	id := w.id(s.partner)
	if s.format == Booked {
		id += "-" + s.currency
	}
	fmt.Fprintf(&s.out, xml.Header+`<Document xmlns="urn:iso:std:iso:20022:tech:xsd:camt.053.001.08"><BkToCstmrStmt>`+"\n"+
		"<GrpHdr><MsgId>%s</MsgId><CreDtTm>%s</CreDtTm><AddtlInf>%s</AddtlInf></GrpHdr>\n", id, s.time(s.until()), w.standing)
	if s.format == Booked {
		w.openAccount(account{s.partner, s.currency})
	}
	return w
}

// id has at most 31 characters. That of an open day differs from second to second, so that importers take the final statement
// for no duplicate.
func (w *camtWriter) id(partner journal.PartnerID) string {
	id := fmt.Sprintf("%v-%d", w.head.Day, partner)
	if w.head.To == 0 {
		id += w.until().Time().In(w.zone).Format("-150405")
	}
	return id
}

func side(minor int64) string {
	if minor < 0 {
		return "DBIT"
	}
	return "CRDT"
}

func (w *camtWriter) openAccount(a account) {
	w.closeAccount()
	w.open = a
	t := w.totals[a]
	if t == nil {
		t = new(journal.StatementTotal)
	}
	amount := func(minor int64) string { return money.Format(max(minor, -minor), a.currency) }
	last, closing := w.until(), "ITBD"
	if w.head.To != 0 {
		last, closing = max(last-1, w.head.From), "CLBD"
	} else if w.format == Booked { // importers need a closing balance
		closing = "CLBD"
	}
	fmt.Fprintf(&w.out, "<Stmt><Id>%s-%s</Id><CreDtTm>%s</CreDtTm><FrToDt><FrDtTm>%s</FrDtTm><ToDtTm>%s</ToDtTm></FrToDt>\n",
		w.id(a.partner), a.currency, w.time(w.until()), w.time(w.head.From), w.time(last))
	fmt.Fprintf(&w.out, "<Acct><Id><Othr><Id>partner-%d</Id></Othr></Id><Ccy>%s</Ccy></Acct>\n", a.partner, a.currency)
	const balance = "<Bal><Tp><CdOrPrtry><Cd>%s</Cd></CdOrPrtry></Tp><Amt Ccy=%q>%s</Amt><CdtDbtInd>%s</CdtDbtInd><Dt><Dt>%v</Dt></Dt></Bal>\n"
	fmt.Fprintf(&w.out, balance, "OPBD", a.currency, amount(0), side(0), w.head.Day)
	fmt.Fprintf(&w.out, balance, closing, a.currency, amount(t.Net()), side(t.Net()), w.head.Day)
	credits, debits := t.Credited, t.Debited
	credits.Add(t.Settled[journal.KindRedirect])
	credits.Add(t.Settled[journal.KindDebit])
	debits.Add(t.Settled[journal.KindRefund])
	fmt.Fprintf(&w.out, "<TxsSummry><TtlCdtNtries><NbOfNtries>%d</NbOfNtries><Sum>%s</Sum></TtlCdtNtries>"+
		"<TtlDbtNtries><NbOfNtries>%d</NbOfNtries><Sum>%s</Sum></TtlDbtNtries></TxsSummry>\n",
		credits.Count, amount(credits.Minor), debits.Count, amount(debits.Minor))
}

func (w *camtWriter) closeAccount() {
	if w.open != (account{}) {
		fmt.Fprintf(&w.out, "<AddtlStmtInf>%s</AddtlStmtInf></Stmt>\n", w.standing)
	}
}

func (w *camtWriter) line(l *journal.StatementLine) error {
	if w.format == Booked && (l.Net == 0 || l.Amount.Currency != w.currency) {
		return nil
	}
	if a := (account{l.Partner, l.Amount.Currency}); a != w.open {
		w.openAccount(a)
	}
	// IDs have no hyphens, because a reference has at most 35 characters.
	t, payee := camtTransaction{EndToEndID: l.EndToEndID, Payment: hex.EncodeToString(l.Payment[:])}, &camtAccount{l.CreditorAccount}
	switch l.Kind {
	case journal.KindRefund:
		t.Debtor, t.Original = payee, &camtReference{"originalPaymentId", hex.EncodeToString(l.Parent[:])}
	case journal.KindDebit:
		t.Creditor, t.Mandate = payee, hex.EncodeToString(l.Parent[:])
	default:
		t.Creditor = payee
	}
	e := camtEntry{
		Amount: camtAmount{money.Format(l.Amount.Minor, l.Amount.Currency), l.Amount.Currency}, Side: side(signed(l)), Status: "INFO",
		Reference: l.RRN, Kind: l.Kind.String(), Transaction: t, Note: strings.TrimSpace(l.Status.String() + " " + l.Reason.String()),
	}
	switch {
	case l.Net != 0:
		e.Status, e.Side, e.Reversal, e.Booked = "BOOK", side(l.Net), l.Net != signed(l), &camtTime{At: w.time(l.At)}
	case l.Status == journal.StatementInDoubt:
		e.Status = "PDNG"
	}
	if l.Correction {
		e.Note = "correction " + e.Note
	}
	if w.format == Booked {
		day := &camtTime{Day: w.head.Day.String()}
		e.Booked, e.Value, e.Note = day, day, strings.TrimSpace(e.Note+" "+l.EndToEndID) // importers show the note as the memo
		// An importer may take a second entry with one reference for a duplicate.
		if w.booked++; l.Correction {
			e.Reference += fmt.Sprintf("-%s-%d", day.Day, w.booked)
		}
	}
	err := w.entries.Encode(&e)
	w.out.WriteByte('\n')
	return err
}

func (w *camtWriter) end() error {
	if w.open == (account{}) {
		w.openAccount(account{w.partner, noCurrency})
	}
	w.closeAccount()
	w.out.WriteString("</BkToCstmrStmt></Document>\n")
	return nil
}
