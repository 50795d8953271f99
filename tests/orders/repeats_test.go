//go:build !race

package orders

import (
	"bytes"
	"crypto/tls"
	"fmt"
	"net/http"

	"netbank/internal/banktest"
)

// repeatSorted repeats the last order as a partner does that has kept it in a database: with sorted names and other white space.
func (s *sequence) repeatSorted(string) bool {
	o := s.lastOrder
	if o.key == 0 || !o.expires.IsZero() {
		return false
	}
	cert := s.certificate()
	answer, err := s.postSorted(o, cert)
	if err != nil {
		s.note(err.Error())
		return false
	}
	defer answer.Body.Close()
	s.note(fmt.Sprintf("sorted order of %s: %s", o.key.amount(), answer.Status))
	replayed := answer.Header.Get("Idempotency-Replayed") != ""
	switch {
	case answer.StatusCode == http.StatusUnprocessableEntity:
		s.report(&violation{ruleOnce, "order", "a repeat with sorted names is told to take a new key"})
	case answer.StatusCode == http.StatusCreated && !replayed:
		s.accepted(partnerAccess, cert, firstURI)
	}
	return replayed
}

func (s *sequence) postSorted(o order, cert right) (*http.Response, error) {
	const sorted = `{ "creditorAccount": {"other": {"identification": %q}}, "creditorName": %q, "debtorAccount": {"other": {"identification": %q}},
		"endToEndIdentification": %q, "instructedAmount": {"amount": %q, "currency": %q} }`
	first := banktest.Order(o.key.String())
	body := fmt.Appendf(nil, sorted, first.CreditorAccount, first.CreditorName, s.values[o.account], first.EndToEndID, o.key.amount(), first.Currency)
	return s.post("/v1/payments/domestic-transfers", body, o.key, cert)
}

// post sends a body that the partner's client cannot write.
func (s *sequence) post(path string, body []byte, k key, cert right) (*http.Response, error) {
	request, err := http.NewRequest(http.MethodPost, s.Demo.Partner.URL+path, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Content-Type", "application/json")
	request.Header.Set("Idempotency-Key", k.String())
	request.Header.Set("TPP-Redirect-URI", s.values[firstURI])
	config, err := s.Demo.PartnerTLS(request.URL.Hostname())
	if err != nil {
		return nil, err
	}
	pair, err := tls.X509KeyPair(s.certificates[cert].Cert, s.certificates[cert].Key)
	if err != nil {
		return nil, err
	}
	config.Certificates = []tls.Certificate{pair}
	transport := http.Transport{DialContext: s.Options.Dialer.DialContext, TLSClientConfig: config, DisableKeepAlives: true}
	return transport.RoundTrip(request)
}
