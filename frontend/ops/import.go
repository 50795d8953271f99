package ops

import (
	"bufio"
	"context"
	"encoding/base32"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"path"
	"strconv"
	"strings"
	"sync"
	"time"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
	"netbank/frontend/money"
	"netbank/frontend/record"
	"netbank/session"
)

// Partner is one line of an import of partners.
type Partner struct {
	ID               uint32   `json:"id"`
	Name             string   `json:"name"`
	Fingerprints     []string `json:"fingerprints"` // SHA-256 of the client certificates, hexadecimal
	RedirectURIs     []string `json:"redirectURIs"`
	NotificationURIs []string `json:"notificationURIs"`
	OpenPaymentsMax  uint32   `json:"openPaymentsMax"`
	CreatesPerSecond uint32   `json:"createsPerSecond"`
	PollsPerSecond   uint32   `json:"pollsPerSecond"`
	DebitMax         []Amount `json:"debitMax,omitempty"`        // the largest debit under a mandate, by currency; none: no mandates
	DebitsPerSecond  uint32   `json:"debitsPerSecond,omitempty"` // debits and refunds, for the whole cluster
}

// Amount is a sum of money, written as in the partner API.
type Amount struct {
	Currency string `json:"currency"`
	Amount   string `json:"amount"` // decimal, such as 1000.00
}

// Customer is one line of an import of customers.
type Customer struct {
	ID              uint64    `json:"id"`
	Username        string    `json:"username"`
	Password        string    `json:"password,omitempty"`      // either this
	PasswordHash    string    `json:"passwordHash,omitempty"`  // or a PHC string
	ResetPassword   bool      `json:"resetPassword,omitempty"` // also in the place of one that the customer has chosen
	SamePerson      *bool     `json:"samePerson,omitempty"`    // as the one who has the id so far; nil: not said
	TOTP            string    `json:"totp,omitempty"`          // base32, RFC 4648; empty: no authenticator
	Phone           string    `json:"phone,omitempty"`         // E.164, where one-time codes are sent; empty: nowhere
	Name            string    `json:"name"`
	ReservedMessage string    `json:"reservedMessage"`
	Tier            uint32    `json:"tier"`
	Locale          string    `json:"locale"`
	Accounts        []Account `json:"accounts"`
}

// Account is one of a customer's accounts.
type Account struct {
	Number   string `json:"number"`
	Currency string `json:"currency"`
	Label    string `json:"label"`
}

// Imported is the result of an import.
type Imported struct {
	Imported int      `json:"imported"`
	Failed   int      `json:"failed"`
	Errors   []string `json:"errors,omitempty"` // the first ten, each with its line
}

// importErrorsShown is how many errors an answer lists.
const importErrorsShown = 10

func (p *port) importPartners(w http.ResponseWriter, r *http.Request) {
	p.importLines(w, r, func(line []byte, _ bool) (*journal.Command, error) {
		var in Partner
		if err := record.Read(line, &in); err != nil {
			return nil, err
		}
		put := &command.PutPartner{
			Id: in.ID, Name: in.Name, RedirectUris: in.RedirectURIs, NotificationUris: in.NotificationURIs,
			OpenPaymentsMax: in.OpenPaymentsMax, CreatesPerSecond: in.CreatesPerSecond, PollsPerSecond: in.PollsPerSecond,
			DebitsPerSecond: in.DebitsPerSecond,
		}
		for _, most := range in.DebitMax {
			minor, err := money.Parse(most.Amount, most.Currency)
			if err != nil {
				return nil, fmt.Errorf("debitMax: %w", err)
			}
			put.DebitMax = append(put.DebitMax, &command.Money{Minor: minor, Currency: most.Currency})
		}
		for _, f := range in.Fingerprints {
			sum, err := hex.DecodeString(f)
			if err != nil || len(sum) != 32 {
				return nil, fmt.Errorf("fingerprint is %.80q; it must be a SHA-256 of 64 hexadecimal digits: `openssl x509 -noout -fingerprint -sha256` prints it (remove the colons)", f)
			}
			put.Fingerprints = append(put.Fingerprints, sum)
		}
		return &journal.Command{Body: &command.Command_PutPartner{PutPartner: put}}, nil
	})
}

func (p *port) importCustomers(w http.ResponseWriter, r *http.Request) {
	p.importLines(w, r, func(line []byte, dry bool) (*journal.Command, error) {
		var in Customer
		if err := record.Read(line, &in); err != nil {
			return nil, err
		}
		// Signing in looks up names in this normal form.
		username, err := session.NormalUsername(in.Username)
		if err != nil {
			return nil, fmt.Errorf("customer %d: username must have 1 to %d bytes and no control characters", in.ID, session.UsernameMax)
		}
		put := &command.PutCustomer{
			Id: in.ID, Username: username, Name: in.Name, ReservedMessage: in.ReservedMessage, Tier: in.Tier, Locale: in.Locale,
			ResetPassword: in.ResetPassword, Person: in.person(),
		}
		switch {
		case in.Password != "" && in.PasswordHash != "", in.Password == "" && in.PasswordHash == "":
			return nil, fmt.Errorf("customer %d: give either password or passwordHash, not both", in.ID)
		case in.Password != "" && dry:
			// Whether it can be a password does not depend on the cost of its hash.
			_, err = session.HashPassword(in.Password, session.Cheap)
		case in.Password != "":
			put.PasswordSealed, err = p.Credentials.Password(journal.CustomerID(in.ID), in.Password)
		default:
			put.PasswordSealed, err = p.Credentials.PasswordHash(journal.CustomerID(in.ID), in.PasswordHash)
		}
		if err != nil {
			return nil, fmt.Errorf("customer %d: %w", in.ID, err)
		}
		if put.PhoneSealed, put.TotpSealed, err = p.factorsOf(&in); err != nil {
			return nil, fmt.Errorf("customer %d: %w", in.ID, err)
		}
		for _, a := range in.Accounts {
			if !isAccount(a.Number) {
				return nil, fmt.Errorf("customer %d: each account number must have 1 to %d digits (ISO 8583, field 2)", in.ID, accountDigitsMax)
			}
			put.Accounts = append(put.Accounts, &command.Account{Number: a.Number, Currency: a.Currency, Label: a.Label})
		}
		p.markOldHash(put)
		if err := p.checkPerson(put, dry); err != nil {
			return nil, err
		}
		return &journal.Command{Body: &command.Command_PutCustomer{PutCustomer: put}}, nil
	})
}

// factorsOf seals the second factors of an imported customer. Passkeys are not imported: customers register them
// themselves.
func (p *port) factorsOf(in *Customer) (phone, totp []byte, err error) {
	id := journal.CustomerID(in.ID)
	if in.Phone != "" {
		number, ok := session.NormalPhone(in.Phone)
		if !ok {
			return nil, nil, errors.New("phone is not a number with country code, such as +8613800001234")
		}
		phone = p.Credentials.Phone(id, number)
	}
	if in.TOTP != "" {
		seed, err := base32.StdEncoding.WithPadding(base32.NoPadding).DecodeString(strings.TrimRight(strings.ToUpper(in.TOTP), "="))
		if err != nil || len(seed) < session.SeedMin || len(seed) > session.SeedMax {
			return nil, nil, fmt.Errorf("totp must be a seed of %d to %d bytes in base32", session.SeedMin, session.SeedMax)
		}
		totp = p.Credentials.TOTP(id, seed)
	}
	if phone == nil && totp == nil {
		return nil, nil, errors.New("totp and phone are missing; give at least one: without a second factor the customer cannot confirm payments")
	}
	return phone, totp, nil
}

// accountDigitsMax is what field 2 of the core's wire holds (ISO 8583: n..19).
const accountDigitsMax = 19

func isAccount(number string) bool {
	return number != "" && len(number) <= accountDigitsMax && strings.Trim(number, "0123456789") == ""
}

// importLines imports the lines of a request; with ?dryRun it only checks them, and with ?progress it tells how far it
// is. Audit and client learn how much was done, also if the client goes away in the middle.
func (p *port) importLines(w http.ResponseWriter, r *http.Request, parse func(line []byte, dry bool) (*journal.Command, error)) {
	reason := optionalReason(r)
	dry, err := checkRequest(r, reason)
	var progress bool
	if err == nil {
		progress, err = boolParameter(r, "progress")
	}
	if err != nil {
		failWith(w, err)
		return
	}
	i := &importJob{port: p, parse: parse, dry: dry}
	tell := func() {}
	if progress {
		tell = i.startProgress(w)
	}
	out := i.all(r.Context(), upload{r.Body, http.NewResponseController(w)})
	tell()
	status := http.StatusOK
	if out.Failed > 0 {
		status = http.StatusUnprocessableEntity
	}
	attributes, outcome := []any{"imported", out.Imported, "failed", out.Failed}, "done"
	if i.broken {
		attributes = append(attributes, "interrupted", true)
	}
	if dry {
		outcome = "dry-run"
	} else if out.Failed > 0 || i.broken {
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

// importJob is an import under way.
type importJob struct {
	*port
	parse func(line []byte, dry bool) (*journal.Command, error)
	dry   bool

	lock   sync.Mutex
	out    Imported
	broken bool // the lines ended too early, because the client has gone
}

// Headers of the interim responses (102) that tell how many lines are done.
const (
	HeaderImported = "Netbank-Imported"
	HeaderFailed   = "Netbank-Failed"
)

// startProgress sends an interim response every ProgressEvery, until the returned function is called. It is also how the node
// notices that a client has gone that has not sent all its lines.
func (i *importJob) startProgress(w http.ResponseWriter) (stop func()) {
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
			i.lock.Lock()
			w.Header().Set(HeaderImported, strconv.Itoa(i.out.Imported))
			w.Header().Set(HeaderFailed, strconv.Itoa(i.out.Failed))
			i.lock.Unlock()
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

// report counts a line, and keeps the first errors.
func (i *importJob) report(line int, err error) {
	i.lock.Lock()
	defer i.lock.Unlock()
	if err == nil {
		i.out.Imported++
		return
	}
	i.out.Failed++
	if len(i.out.Errors) < importErrorsShown {
		i.out.Errors = append(i.out.Errors, fmt.Sprintf("line %d: %v", line, err))
	}
}

// all commits one command per line, many concurrently. A bad line is reported and does not affect the others. Lines with
// the same id are committed in the order of the file, so that the last one counts. When ctx ends, no further line is begun.
func (i *importJob) all(ctx context.Context, from io.Reader) Imported {
	var (
		lock sync.Mutex
		wait sync.WaitGroup
		busy = map[uint64]bool{} // the ids of the lines under way
		free = sync.NewCond(&lock)
	)
	type job struct {
		line int
		id   uint64
		text []byte
	}
	jobs := make(chan job, ImportParallel)
	for range ImportParallel {
		wait.Go(func() {
			for j := range jobs {
				if ctx.Err() == nil {
					i.report(j.line, i.line(j.text))
				}
				lock.Lock()
				delete(busy, j.id)
				free.Signal() // only the reader of the lines waits
				lock.Unlock()
			}
		})
	}
	lines := Lines(from)
	n, tooMany := 0, false
	for ctx.Err() == nil && lines.Scan() {
		if tooMany = n == ImportLinesMax; tooMany {
			break
		}
		n++
		if len(lines.Bytes()) > LineBytesMax {
			i.report(n, fmt.Errorf("the line is too long; it may have at most %d bytes", LineBytesMax))
			continue
		}
		text := lines.Text()
		if n == 1 {
			text = strings.TrimPrefix(text, "\ufeff") // the byte order mark with which some programs begin UTF-8 files
		}
		if text = strings.TrimSpace(text); text != "" {
			j := job{line: n, text: []byte(text)}
			j.id = idOf(j.text)
			lock.Lock()
			for busy[j.id] {
				free.Wait()
			}
			busy[j.id] = true
			lock.Unlock()
			jobs <- j
		}
	}
	close(jobs)
	wait.Wait()
	switch err := lines.Err(); {
	case ctx.Err() != nil:
		i.broken = true
	case err != nil:
		i.broken = true
		i.report(n+1, err)
	case tooMany:
		i.report(n+1, fmt.Errorf("%w, %d; put the remaining lines into another file", errTooManyLines, ImportLinesMax))
	}
	return i.out
}

// Lines returns the lines of an import. Of a line with more than LineBytesMax bytes, it returns only the beginning, which
// is longer than that, too.
func Lines(from io.Reader) *bufio.Scanner {
	lines, skip := bufio.NewScanner(from), false
	lines.Buffer(make([]byte, 4096), LineBytesMax+1)
	lines.Split(func(text []byte, atEOF bool) (advance int, line []byte, err error) {
		advance, line, err = bufio.ScanLines(text, atEOF)
		ended := advance > 0
		if !ended && len(text) > LineBytesMax {
			advance, line = len(text), text
		}
		if skip {
			line = nil
		}
		if advance > 0 {
			skip = !ended
		}
		return advance, line, err
	})
	return lines
}

// idOf returns the id in a line, or 0 if the line has none, and will be rejected.
func idOf(line []byte) uint64 {
	var record struct {
		ID uint64 `json:"id"`
	}
	if json.Unmarshal(line, &record) != nil {
		return 0
	}
	return record.ID
}

func (i *importJob) line(text []byte) error {
	cmd, err := i.parse(text, i.dry)
	if err != nil {
		return err
	}
	limits := journal.DefaultLimits()
	if err := limits.Importable(cmd); err != nil || i.dry {
		return err
	}
	result, err := i.Bank.Submit(cmd, time.Now().Add(30*time.Second))
	if err != nil {
		return err
	}
	if result.Verdict == journal.Done || result.Verdict == journal.Repeated {
		return nil
	}
	return refused(cmd, result.Verdict)
}

// refused explains why the journal does not take a line.
func refused(cmd *journal.Command, verdict journal.Verdict) error {
	switch put := cmd.GetPutCustomer(); {
	case verdict == journal.Exists && put != nil:
		return personNeeded(put.Id)
	case verdict == journal.BadCommand && put.GetOldHash():
		return fmt.Errorf("customer %d: this passwordHash needs this version of netbank on all nodes; finish the upgrade and import the line again", put.Id)
	case verdict == journal.BadCommand && put.GetPerson() == command.Person_PERSON_OTHER:
		return fmt.Errorf(`customer %d: "samePerson":false needs this version of netbank on all coordinators; finish the upgrade and import the line again`, put.Id)
	}
	why := ""
	switch verdict {
	case journal.NotAllowed:
		why = ": another record has this user name or fingerprint"
	case journal.NotUpgraded:
		why = ": debitMax and debitsPerSecond need this version of netbank on all nodes; finish the upgrade and import the line again"
	case journal.TooMany:
		why = ": it has no room for another one; if you are upgrading the cluster, finish that and import the line again"
	}
	return fmt.Errorf("the journal does not take it (%s)%s", verdict, why)
}
