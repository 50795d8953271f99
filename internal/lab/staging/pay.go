package staging

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"strings"
	"time"

	"netbank/bench/demo"
	"netbank/bench/flow"
	"netbank/internal/exit"
)

// Pay is the command that makes one payment, as the partner and as the customer.
type Pay struct {
	targetFlags
	Enroll   bool   `help:"First import the folder's test partner and test customer into the bank. They stay there."`
	Link     bool   `help:"Do not sign in: print the payment's link, and wait until somebody has paid in a browser."`
	Customer string `help:"File with username, password and totp (the authenticator's seed) of a customer that the bank knows, as one JSON object. Default: the folder's test customer; without a folder, as with --link." type:"path" group:"Any other bank:"`
}

// Help is what `netbank-lab pay --help` says first.
func (*Pay) Help() string {
	return `Examples:
  netbank-lab pay                  # at the running demo bank
  netbank-lab pay bank --enroll    # at the bank for which 'netbank init' wrote the folder bank
  netbank-lab pay --partner-url https://api.bank.example:8443 --partner-ca bank-ca.pem --partner-cert shop.pem --partner-key shop-key.pem \
      --redirect-uri https://shop.example/return --payee-account 6228480000000000017 --link

It creates a payment over the partner API, signs in and confirms on the customer pages, and asks the partner API for the outcome. With a real core, real money moves. The exit code is 0 only if the payment is settled.`
}

const (
	payPause   = 250 * time.Millisecond // before a step is tried again
	busyPause  = 2 * time.Second        // more, after a refusal: the bank limits a customer's requests
	statusPoll = time.Second
	// outcomeLimit is longer than a bank keeps an order open.
	outcomeLimit = 20 * time.Minute
)

// notYet is an error that waiting may cure.
type notYet struct{ error }

func (e notYet) Unwrap() error { return e.error }

// persist repeats a step while waiting may cure its error, for --wait at most. It says once what it waits for.
func (p *targetFlags) persist(step func() error) error {
	for began, said := time.Now(), false; ; time.Sleep(payPause) {
		err := step()
		if !errors.As(err, new(notYet)) {
			return err
		}
		if time.Since(began) >= p.Wait {
			return &exit.Error{Code: exit.CodeAddress, Err: fmt.Errorf("gave up after %v: %w", p.Wait, err)}
		}
		if !said && time.Since(began) > 5*time.Second {
			said = true
			say("waiting for up to %v: %v", p.Wait, err)
		}
	}
}

// Run pays, and says what it does.
func (p *Pay) Run() error {
	t, err := p.payer()
	if err != nil {
		return err
	}
	if p.Enroll {
		if err := p.enroll(t); err != nil {
			return err
		}
	}
	order := flow.Order{EndToEndID: "test-" + rand.Text(), Amount: p.Amount, Currency: p.Currency, CreditorAccount: t.payee, CreditorName: "Test payment"}
	var (
		partner *flow.Partner
		created flow.Created
		via     string
	)
	err = p.persist(func() (err error) {
		entrance := t.entrance()
		if partner, err = flow.NewPartner(&demo.Demo{Partner: t.partner}, flow.Options{ConnectTo: entrance.Partner}); err != nil {
			return exit.Usage("the partner's files or URL: %w", err)
		}
		via = entrance.Customer
		if created, err = partner.Create(&order, order.EndToEndID); err == nil && created.Link == "" { // again under the same key, it is the same payment
			err = notYet{errors.New("the bank does not know yet whether the payment was created")}
		}
		if err != nil {
			partner.Close()
		}
		return p.explainCreate(t, err)
	})
	if err != nil {
		return err
	}
	defer partner.Close()
	fmt.Printf("created payment %s: %s %s\n", created.PaymentID, p.Currency, p.Amount)
	limit := p.Wait
	if t.customer == nil {
		fmt.Printf("open this link in a browser, and pay:\n  %s\n", created.Link)
		limit = outcomeLimit
	} else if err := p.confirm(t, created.Link, via); err != nil {
		return fmt.Errorf("%w\n`netbank why %s` says where the payment stands", err, created.PaymentID)
	}
	return outcome(partner, created.PaymentID, limit)
}

// explainCreate says what to do about the error of a create.
func (p *Pay) explainCreate(t *target, err error) error {
	problem := new(flow.Problem)
	switch {
	case !errors.As(err, &problem):
		return explainConnection(err, "the partner API at "+t.partner.URL, "--partner-ca")
	case problem.Refused(), problem.HTTP == http.StatusUnauthorized && p.Enroll: // a node may lag behind the import
		return notYet{err}
	case problem.HTTP == http.StatusUnauthorized && t.initialised != nil:
		return fmt.Errorf("the bank does not know the test partner; add --enroll to import it and the test customer: %w", err)
	case problem.HTTP == http.StatusUnauthorized:
		return fmt.Errorf("the bank does not know --partner-cert; import a partner with its fingerprint: %w", err)
	}
	return fmt.Errorf("the bank has refused to create the payment: %w", err)
}

// explainConnection says what to do about an error that is not an answer of the bank.
func explainConnection(err error, server, authorityFlag string) error {
	switch {
	case err == nil:
		return nil
	case errors.As(err, new(*tls.CertificateVerificationError)):
		return fmt.Errorf("the certificate of %s is not trusted; check the address, and name its authority with %s: %w", server, authorityFlag, err)
	case strings.Contains(err.Error(), "remote error: tls:"):
		return fmt.Errorf("%s has refused the client certificate; use one that an authority in the bank's --partner-ca has signed: %w", server, err)
	case errors.As(err, new(*net.AddrError)):
		return fmt.Errorf("the address of %s is not valid; write it as https://host or https://host:port: %w", server, err)
	case errors.As(err, new(net.Error)), errors.Is(err, io.EOF), errors.Is(err, flow.ErrClosed):
		return notYet{fmt.Errorf("%s does not answer; check that the bank is running: %w", server, err)}
	}
	return err
}

// confirm signs in and confirms, as the customer.
func (p *Pay) confirm(t *target, link, via string) error {
	u, err := url.Parse(link)
	if err != nil {
		return fmt.Errorf("the payment's link: %w", err)
	}
	pages := u.Scheme + "://" + u.Host
	if t.initialised != nil && pages != t.initialised.CustomerURL { // the nodes' configuration has changed since
		via = ""
	}
	roots, err := trusted(t.partner.CA, p.CustomerCA)
	if err != nil {
		return err
	}
	site, err := flow.NewSite(&demo.Demo{Customer: demo.Customer{URL: pages}, Partner: t.partner}, flow.Options{ConnectTo: via, Roots: roots})
	if err != nil {
		return err
	}
	defer site.Close()
	customer, err := site.NewCustomer(*t.customer)
	if err != nil {
		return err
	}
	waited := false
	return p.persist(func() error {
		told, err := customer.Pay(link, false)
		if errors.Is(err, flow.ErrNoCode) && !waited {
			waited = true // once only, because wrong codes lock the customer out
			pause := customer.CodeWait(time.Now())
			say("the bank takes each code once; waiting %v for the next", pause.Round(time.Second))
			time.Sleep(pause)
			told, err = customer.Pay(link, false)
		}
		switch {
		case errors.Is(err, flow.ErrSignIn):
			return fmt.Errorf("%s cannot sign in; check the password, and `netbank customers show %[1]s`: %w", t.customer.Username, err)
		case errors.Is(err, flow.ErrNoCode):
			return fmt.Errorf("the bank does not take the authenticator's codes; check the seed and this machine's clock, or pay in a browser with --link: %w", err)
		case err != nil:
			return explainConnection(err, "the customer pages at "+pages, "--customer-ca")
		case told == flow.ToldRefused && strings.HasPrefix(customer.Last, "503 "):
			time.Sleep(busyPause)
			return notYet{errors.New("the bank cannot take the payment now, and nothing was charged; check that its core is running, with `netbank status`")}
		case told == flow.ToldRefused, told == flow.ToldOther:
			return fmt.Errorf("the pages do not let %s pay %s %s with an authenticator (the last was %s); check the account's currency and the bank's --totp-max, or read them in a browser with --link",
				t.customer.Username, p.Currency, p.Amount, customer.Last)
		}
		fmt.Printf("signed in as %s at %s, and confirmed\n", t.customer.Username, pages)
		return nil
	})
}

// trusted returns this machine's authorities and those in the files.
func trusted(files ...string) (*x509.CertPool, error) {
	pool, err := x509.SystemCertPool()
	if err != nil {
		pool = x509.NewCertPool()
	}
	for _, file := range files {
		if file == "" {
			continue
		}
		if text, err := os.ReadFile(file); err != nil {
			return nil, exit.Usage("%w", err)
		} else if !pool.AppendCertsFromPEM(text) {
			return nil, exit.Usage("%s holds no certificate in PEM form", file)
		}
	}
	return pool, nil
}

// outcome asks the partner API until the payment has ended.
func outcome(partner *flow.Partner, id string, limit time.Duration) error {
	for began := time.Now(); ; time.Sleep(statusPoll) {
		status, err := partner.Status(id)
		switch {
		case err == nil && status.Status == "ACSC":
			fmt.Println("the payment is settled (ACSC)")
			return nil
		case err == nil && status.Final():
			return fmt.Errorf("the payment has ended as %s, and nothing was charged; `netbank why %s` explains it", strings.TrimSpace(status.Status+" "+status.Reason), id)
		case time.Since(began) >= limit:
			return errors.Join(fmt.Errorf("the payment has not ended within %v, and may still be charged; `netbank why %s` says where it stands", limit, id), err)
		}
	}
}
