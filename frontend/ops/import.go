package ops

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/nyaruka/phonenumbers"

	"netbank/cluster"
	"netbank/cluster/journal/command"
	"netbank/frontend/ops/internal/api"
	"netbank/frontend/ops/internal/imports"
	"netbank/frontend/record"
)

// CustomersTemplate returns a CSV file to start from.
func CustomersTemplate() []byte { return imports.CustomersTemplate() }

// PartnersTemplate returns a CSV file to start from.
func PartnersTemplate() []byte { return imports.PartnersTemplate() }

// ReadCustomers reads an operator's file of customers, for the import route. The caller closes the batch.
func ReadCustomers(r io.Reader, options record.Options) (*record.Batch, error) {
	return imports.ReadCustomers(r, options)
}

// ReadPartners is ReadCustomers for partners.
func ReadPartners(r io.Reader, options record.Options) (*record.Batch, error) {
	return imports.ReadPartners(r, options)
}

func (p *port) importPartners(w http.ResponseWriter, r *http.Request) {
	p.importLines(w, r, imports.Options{OfPartners: true}) // they are few, and one may need a new certificate
}

func (p *port) importCustomers(w http.ResponseWriter, r *http.Request) {
	region := strings.ToUpper(r.URL.Query().Get("phoneRegion"))
	if region != "" && phonenumbers.GetCountryCodeForRegion(region) == 0 {
		failWith(w, api.Invalid("problem.phone-region", "value", fmt.Sprintf("%.20q", region)))
		return
	}
	p.importLines(w, r, imports.Options{PhoneRegion: region, Room: p.checkDisks})
}

// checkDisks refuses an import while a coordinator's disk is nearly full.
func (p *port) checkDisks() error {
	if p.FullDisks != nil {
		if full := p.FullDisks(); len(full) > 0 {
			return api.Refuse("problem.disk-full", "n", slices.Min(full))
		}
	}
	return nil
}

// importLines imports the lines of a request; with ?dryRun it only checks them, and with ?progress it tells how far it
// is. Audit and client learn how much was done, also if the client goes away in the middle.
func (p *port) importLines(w http.ResponseWriter, r *http.Request, kind imports.Options) {
	reason := optionalReason(r)
	dry, err := checkRequest(r, reason)
	var progress, allErrors, strict bool
	if err == nil {
		progress, err = boolParameter(r, "progress")
	}
	if err == nil {
		allErrors, err = boolParameter(r, "allErrors")
	}
	if err == nil {
		strict, err = boolParameter(r, "strict")
	}
	// An unchanged line is not proposed, so nothing else would notice that this node is out of date.
	if err == nil && !dry && p.Records != nil {
		if err = p.Records.Current(); errors.Is(err, cluster.ErrWorker) {
			err = nil
		}
	}
	if err == nil && !dry && kind.Room != nil {
		err = kind.Room()
	}
	if err != nil {
		failWith(w, err)
		return
	}
	audit, tell := &importAudit{port: p, request: r, reason: reason}, func() {}
	job := p.importer.NewJob(imports.Options{
		OfPartners: kind.OfPartners, PhoneRegion: kind.PhoneRegion, Room: kind.Room,
		Operator: caller(r), Reason: reason, DryRun: dry, Strict: strict, AllErrors: allErrors, Committed: audit.add,
		Now: p.Bank.Now,
		Approve: func(allow *command.AllowWidening, changes []imports.Change) (bool, uint64, error) {
			return p.requestWidening(r, allow, changes, dry)
		},
	})
	if progress {
		tell = startProgress(w, job)
	}
	out, interrupted := job.Run(r.Context(), upload{r.Body, http.NewResponseController(w)})
	audit.listRest()
	tell()
	if out.Waiting > 0 {
		out.RequestWarning = certificateNote(caller(r)).String()
	}
	status := http.StatusOK
	if out.Failed+out.Waiting > 0 {
		status = http.StatusUnprocessableEntity
	}
	attributes, outcome := []any{"imported", out.Imported, "failed", out.Failed}, "done"
	if replaced := out.ReplacedPasswords + out.ReplacedAuthenticators + out.ReplacedPhones; replaced+out.RevokedMandates+out.RemovedPasskeys > 0 {
		attributes = append(attributes, "replaced-credentials", replaced, "revoked-mandates", out.RevokedMandates, "removed-passkeys", out.RemovedPasskeys)
	}
	if out.Widened+out.Waiting > 0 {
		attributes = append(attributes, "widened", out.Widened, "waiting", out.Waiting)
	}
	if interrupted {
		attributes = append(attributes, "interrupted", true)
	}
	if dry {
		outcome = "dry-run"
	} else if out.Failed > 0 || interrupted {
		outcome = "failed"
	}
	p.audit(r, "import", outcome, append([]any{"path", r.URL.Path, "reason", reason}, attributes...)...)
	if out.Imported > 0 && !dry {
		p.commitAuditEvent(r, "import-"+path.Base(r.URL.Path), reason, attributes)
	}
	answer(w, status, out)
}

// upload is a request body that may take any time in all, because each line waits until it is imported. But the client
// must not send nothing for longer than ReadTimeout.
type upload struct {
	io.Reader
	control *http.ResponseController
}

func (u upload) Read(b []byte) (int, error) {
	_ = u.control.SetReadDeadline(time.Now().Add(ReadTimeout))
	// Once all is sent, the client only waits. With a deadline it would then be taken for gone.
	defer u.control.SetReadDeadline(time.Time{})
	return u.Reader.Read(b)
}

// Headers of the interim responses (102) that tell how many lines are done.
const (
	HeaderImported = "Netbank-Imported"
	HeaderFailed   = "Netbank-Failed"
)

// startProgress sends an interim response every ProgressEvery, until the returned function is called. It is also how the node
// notices that a client has gone that has not sent all its lines.
func startProgress(w http.ResponseWriter, job *imports.Job) (stop func()) {
	end, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		tick := time.NewTicker(ProgressEvery)
		defer tick.Stop()
		for {
			select {
			case <-end:
				return
			case <-tick.C:
			}
			imported, failed := job.Progress()
			w.Header().Set(HeaderImported, strconv.Itoa(imported))
			w.Header().Set(HeaderFailed, strconv.Itoa(failed))
			_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(StreamTimeout))
			w.WriteHeader(http.StatusProcessing)
		}
	}()
	return func() {
		close(end)
		<-ended
		w.Header().Del(HeaderImported)
		w.Header().Del(HeaderFailed)
	}
}
