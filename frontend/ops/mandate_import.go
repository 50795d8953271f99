package ops

import (
	"cmp"
	"encoding/hex"
	"io"
	"net/http"
	"time"

	"netbank/cluster"
	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/cluster/phrase"
	"netbank/frontend/ops/internal/api"
	"netbank/frontend/ops/internal/imports"
	"netbank/frontend/record"
)

// mandatePageBytesMax bounds the request with one page of a file of mandates.
const mandatePageBytesMax = (journal.AgreementsMax + 1) * LineBytesMax

// MandateFile is an operator's file of agreements, cut into the pages that the port takes.
type MandateFile = imports.MandateFile

// ReadMandates reads an operator's file of agreements. The caller closes it.
func ReadMandates(r io.Reader, options record.Options) (*MandateFile, error) {
	return imports.ReadMandates(r, options)
}

// MandatesTemplate returns a CSV file to start from.
func MandatesTemplate() []byte {
	return imports.MandatesTemplate(journal.DayOf(journal.MillisOf(time.Now()), 0).AddMonths(12))
}

// agreementReader is a Bank into which mandates can be imported.
type agreementReader interface {
	Agreements(page []*command.Agreement, offset journal.UTCOffset) ([]journal.AgreementStatus, error)
	ImportAllowed(file journal.ImportLink) (journal.Millis, error)
}

var _ agreementReader = (*cluster.Node)(nil)

// agreements returns the reader once it has everything that was committed before the call.
func (p *port) agreements() (agreementReader, error) {
	if reader, ok := p.Bank.(agreementReader); ok {
		return reader, p.catchUp()
	}
	return nil, p.noJournal("subject.this")
}

func linkIn(text api.ImportLink) (link journal.ImportLink, err error) {
	digest, err := hex.DecodeString(text.Digest)
	if err != nil || len(digest) != len(link.Digest) {
		return link, api.Invalid("problem.import-digest", "value", api.Quote(text.Digest))
	}
	return journal.ImportLink{Count: text.Count, Digest: [len(link.Digest)]byte(digest)}, nil
}

// allowImport lets the pages of one file be imported. For a file that is allowed already it changes nothing, so that an import
// which has broken off needs no new approval.
func (p *port) allowImport(w http.ResponseWriter, r *http.Request) {
	var in api.MandateImportRequest
	if !body(w, r, &in) {
		return
	}
	file, err := linkIn(in.File)
	if err == nil && file.Count == 0 {
		err = api.Invalid("problem.import-empty")
	}
	var reader agreementReader
	if err == nil {
		reader, err = p.agreements()
	}
	var until journal.Millis
	if err == nil {
		until, err = reader.ImportAllowed(file)
	}
	if err != nil {
		failWith(w, err)
		return
	}
	a := action{
		name: journal.VerbImportMandates, reason: in.Reason, attributes: []any{"agreements", file.Count, "digest", in.File.Digest},
		selfAudited: true, concurrent: true, idempotent: true, preview: says(phrase.New("effect.import-allowed", "time", timeOf(until))),
	}
	if until <= p.Bank.Now() {
		allow := &command.AllowImport{File: file.Bytes(), Reason: in.Reason, Operator: caller(r)}
		a.command, a.approval = &journal.Command{Body: &command.Command_AllowImport{AllowImport: allow}}, true
		a.preview = says(phrase.New("effect.import-mandates"))
		a.refusals = refusals{journal.Full: api.Refuse("problem.imports-full", "max", journal.ImportsMax)}
	}
	p.perform(w, r, a)
}

var importRefusals = refusals{journal.NotAllowed: api.Refuse("problem.import-not-allowed"), journal.ConsentDiffers: api.Refuse("problem.import-page")}

// importPage imports one page of an allowed file, or checks any page, and says how each of its agreements stands.
func (p *port) importPage(w http.ResponseWriter, r *http.Request) {
	out, err := p.takePage(w, r)
	if err != nil {
		failWith(w, err)
		return
	}
	answer(w, http.StatusOK, out)
}

func (p *port) takePage(w http.ResponseWriter, r *http.Request) (out api.ImportedMandates, err error) {
	var in api.MandatePage
	var page []*command.Agreement
	text, err := io.ReadAll(http.MaxBytesReader(w, r.Body, mandatePageBytesMax))
	if err == nil {
		err = record.Read(text, &in)
	}
	if err == nil {
		page, err = imports.ParsePage(in.Lines)
	}
	if err != nil {
		return out, badBody(phrase.Of(err), mandatePageBytesMax)
	}
	dry, err := dryRun(r)
	file, badFile := linkIn(in.File)
	rest, badRest := linkIn(in.Rest)
	if err := cmp.Or(err, badFile, badRest); err != nil {
		return out, err
	}
	offset := journal.OffsetOf(p.Bank.Now().Time().In(cmp.Or(p.Location, time.UTC)))
	if !dry {
		if err := p.checkDisks(); err != nil {
			return out, err
		}
		c := &command.ImportMandates{File: file.Bytes(), Page: page, Rest: rest.Bytes(), UtcOffsetS: int32(offset)}
		if _, err := p.submit(&journal.Command{Body: &command.Command_ImportMandates{ImportMandates: c}}, importRefusals); err != nil {
			return out, err
		}
		if rest.Count == 0 {
			p.audit(r, "import", "done", "path", r.URL.Path, "agreements", file.Count, "digest", in.File.Digest)
		}
	}
	return p.standingOf(page, offset, dry)
}

func (p *port) standingOf(page []*command.Agreement, offset journal.UTCOffset, dry bool) (api.ImportedMandates, error) {
	out := api.ImportedMandates{Lines: make([]api.ImportedMandate, len(page))}
	reader, err := p.agreements()
	if err != nil {
		return out, err
	}
	all, err := reader.Agreements(page, offset)
	today := journal.DayOf(p.Bank.Now(), offset)
	for i, status := range all {
		a, line := page[i], &out.Lines[i]
		line.Agreement, line.Partner = a.Number, a.Partner
		if status > journal.AgreementEnded || status == journal.AgreementNew && !dry {
			line.Error = p.importer.Refusal(a, status, today)
			continue
		}
		access, _, _ := p.Bank.Access(journal.CustomerID(a.Customer)) // only for a warning
		line.ID, line.Status = journal.ImportedID(a.Number).String(), [...]string{"new", "in-force", "ended"}[status]
		line.Blocked = access.Blocked && status != journal.AgreementEnded
		line.Shortened = journal.Day(a.ValidTo) > today.AddMonths(journal.MandateMonthsMax) && status != journal.AgreementEnded
	}
	return out, err
}
