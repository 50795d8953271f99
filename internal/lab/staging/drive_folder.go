package staging

import (
	"cmp"
	"encoding/json"
	"net"
	"net/url"
	"os"
	"path/filepath"

	"netbank/frontend/ops"
)

const driveName = "drive.json"

// driveFile is what a script needs besides demo.json. The first three fields are those of a create in the partner API.
type driveFile struct {
	InstructedAmount ops.Amount `json:"instructedAmount"`
	CreditorAccount  struct {
		Other string `json:"other"`
	} `json:"creditorAccount"`
	CreditorName string            `json:"creditorName"`
	PaymentsMax  int64             `json:"paymentsMax"`
	Mandates     []string          `json:"mandates"`
	CustomerAddr string            `json:"customerAddr"` // where to connect for the pages
	ConnectTo    map[string]string `json:"connectTo"`    // from a URL's host:port to the entrance's IP:port, where they differ
}

// writeScriptFolder writes demo.json, the PEM files that it names, and drive.json.
func writeScriptFolder(dir string, s *staging) (err error) {
	f := driveFile{
		InstructedAmount: ops.Amount{Currency: s.terms.Currency, Amount: s.terms.Amount}, CreditorName: s.terms.PayeeName,
		PaymentsMax: s.need.paymentsMax, Mandates: s.mandates, ConnectTo: map[string]string{},
	}
	f.CreditorAccount.Other = s.terms.Payee
	var customers, partners string
	if all := s.bank.Entrances; len(all) > 0 { // wrk and k6 take only one
		customers, partners = all[0].Customer, all[0].Partner
	}
	if f.CustomerAddr, err = f.route(s.bank.Customer.URL, customers); err != nil {
		return err
	}
	if _, err := f.route(s.bank.Partner.URL, partners); err != nil {
		return err
	}
	text, err := json.Marshal(f)
	err = cmp.Or(err, os.WriteFile(filepath.Join(dir, driveName), text, 0o600))
	for name, pem := range s.bank.Files {
		path := filepath.Join(dir, name)
		err = cmp.Or(err, os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(pem), 0o600))
	}
	return cmp.Or(err, s.bank.Write(dir))
}

// route returns the host:port to connect to for a URL, and adds it to ConnectTo unless it is the URL's own. entrance may be empty.
func (f *driveFile) route(address, entrance string) (string, error) {
	u, err := url.Parse(address)
	if err != nil {
		return "", err
	}
	named := net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), map[string]string{"http": "80", "https": "443"}[u.Scheme]))
	if entrance == "" || entrance == named {
		return named, nil
	}
	numeric, err := net.ResolveTCPAddr("tcp", entrance) // k6 takes no name here
	if err != nil {
		return "", err
	}
	f.ConnectTo[named] = numeric.String()
	return f.ConnectTo[named], nil
}
