package staging

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"

	"netbank/bench/demo"
	"netbank/bench/flow"
	"netbank/cluster/monitor"
	"netbank/frontend/ops"
	"netbank/internal/exit"
	"netbank/internal/lab"
	"netbank/internal/pki"
)

const (
	// stagingPartnerID is the same for all runs, because a bank cannot remove partners.
	stagingPartnerID = monitor.RehearsalPartner
	// stagingQuota is more than any run asks for.
	stagingQuota = 1_000_000
	importReason = "?reason=netbank+rehearsal"

	// The PEM files in the description of the bank that generators and scripts get.
	caFile      = "ca.pem"
	programCert = "partner.pem"
	programKey  = "partner-key.pem"
)

// choosePartner decides who creates the payments: the partner that has the certificate, which is never changed, or else one
// of the run's own.
func (s *staging) choosePartner(ctx context.Context) error {
	if err := s.describeBank(); err != nil {
		return exit.Usage("%w", err)
	}
	list, err := fetch[ops.PartnerList](ctx, s, "partners")
	if err != nil {
		return err
	}
	s.partnerID = stagingPartnerID
	for _, p := range list.Partners {
		if slices.Contains(p.Fingerprints, s.fingerprint) {
			s.partnerID = p.ID
		}
		if p.ID == stagingPartnerID && p.Name != stagingName {
			return exit.Usage("the id %d, which rehearsals use, belongs to the partner %q; use another installation", p.ID, p.Name)
		}
	}
	s.partner, err = flow.NewPartner(s.bank, flow.Options{ConnectTo: s.target.entrance().Partner})
	return err
}

// describeBank sets all of s.bank but the customers and their URL.
func (s *staging) describeBank() (err error) {
	read := func(path string) []byte {
		text, readErr := os.ReadFile(path)
		err = cmp.Or(err, readErr)
		return text
	}
	given := s.target.partner
	if d := s.target.demo; d != nil && s.flags.PartnerCert == "" { // the end of the demo partner's traffic would raise an alarm
		cert, key := lab.RehearsalFiles(d)
		if _, err := os.Stat(key); err == nil {
			given.Cert = cert
			given.Key = key
		}
	}
	authority, pair := string(read(given.CA)), pki.Pair{Cert: read(given.Cert), Key: read(given.Key)}
	if s.flags.CustomerCA != "" {
		authority += "\n" + string(read(s.flags.CustomerCA))
	}
	if err != nil {
		return err
	}
	if s.target.initialised != nil && s.flags.PartnerCert == "" { // the test partner's quotas are too small
		if pair, err = issuePartner(s.flags.Dir); err != nil {
			return fmt.Errorf("%w; without the folder ca, give --partner-cert and --partner-key", err)
		}
	}
	s.bank = &demo.Demo{
		Version: demo.Version, Customer: demo.Customer{CA: caFile},
		Partner: demo.Partner{URL: given.URL, CA: caFile, Cert: programCert, Key: programKey, RedirectURI: given.RedirectURI},
		Files:   map[string]string{caFile: authority, programCert: string(pair.Cert), programKey: string(pair.Key)},
	}
	s.fingerprint, err = pki.Fingerprint(pair.Cert)
	return err
}

// issuePartner makes a client certificate with the partners' authority in a folder of init.
func issuePartner(dir string) (pki.Pair, error) {
	cert, certErr := os.ReadFile(filepath.Join(dir, "ca", "partners-ca.pem"))
	key, keyErr := os.ReadFile(filepath.Join(dir, "ca", "partners-ca-key.pem"))
	authority, err := pki.LoadAuthority(pki.Pair{Cert: cert, Key: key})
	if err := cmp.Or(certErr, keyErr, err); err != nil {
		return pki.Pair{}, err
	}
	return authority.Issue(stagingName, 1)
}

// putPartner imports the run's own partner, if it has one. Without a fingerprint, that locks it out.
func (s *staging) putPartner(ctx context.Context, fingerprints ...string) error {
	if s.partnerID != stagingPartnerID {
		return nil
	}
	_, err := post(ctx, s, "partners"+importReason, ops.Partner{
		ID: stagingPartnerID, Name: stagingName, Fingerprints: fingerprints, RedirectURIs: []string{s.bank.Partner.RedirectURI},
		OpenPaymentsMax: stagingQuota, CreatesPerSecond: stagingQuota, PollsPerSecond: stagingQuota, DebitsPerSecond: stagingQuota,
		DebitMax: []ops.Amount{{Currency: s.terms.Currency, Amount: s.terms.Amount}},
	})
	return err
}

// enrolPartner also creates a payment that nobody pays. It tests the terms, and its link shows where the customer pages are.
func (s *staging) enrolPartner(ctx context.Context) error {
	if err := s.putPartner(ctx, s.fingerprint); err != nil {
		return err
	}
	order := flow.Order{EndToEndID: rand.Text(), Amount: s.terms.Amount, Currency: s.terms.Currency, CreditorAccount: s.terms.Payee, CreditorName: stagingName}
	var created flow.Created
	err := s.flags.persist(func() (err error) {
		created, err = s.partner.Create(&order, order.EndToEndID)
		problem, answered := errors.AsType[*flow.Problem](err)
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case err == nil && created.Link == "":
			return notYet{errors.New("the bank does not know yet whether a payment was created")}
		case answered && (problem.Refused() || problem.HTTP == http.StatusUnauthorized): // a node may lag behind the import
			return notYet{err}
		}
		return explainConnection(err, "the partner API at "+s.bank.Partner.URL, "--partner-ca")
	})
	link, linkErr := url.Parse(created.Link)
	if err := cmp.Or(err, linkErr); err != nil {
		return err
	}
	s.probe = created.PaymentID
	s.bank.Customer.URL = link.Scheme + "://" + link.Host
	if bank := s.target.initialised; bank != nil && bank.CustomerURL == s.bank.Customer.URL {
		for _, e := range bank.Entrances {
			// On one machine, the first is the balancer of `up`, which also leads to the workers.
			if (!bank.Local || len(s.bank.Entrances) == 0) && listens(e.Partner) {
				s.bank.Entrances = append(s.bank.Entrances, demo.Entrance{Customer: e.Customer, Partner: e.Partner})
			}
		}
	}
	return s.cancelOpen(ctx)
}

// cancelOpen cancels the payments of rehearsals that nobody has confirmed. They would keep their places in the line.
func (s *staging) cancelOpen(ctx context.Context) error {
	open, err := s.payments(ctx, onlyOpen)
	if err != nil {
		return err
	}
	open = slices.DeleteFunc(open, func(p ops.Payment) bool { return p.Status != "RCVD" })
	return inParallel(ctx, len(open), func(i int) error {
		return s.flags.persist(func() error {
			p, err := s.partner.Get(open[i].ID)
			if err == nil && p.CreditorName == stagingName {
				_, err = s.partner.Cancel(p.PaymentID)
			}
			if problem, answered := errors.AsType[*flow.Problem](err); err == nil || answered && !problem.Refused() {
				return nil // it may have been confirmed meanwhile
			}
			return notYet{err}
		})
	})
}
