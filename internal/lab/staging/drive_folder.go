package staging

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"encoding/csv"
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"unicode/utf16"

	"software.sslmate.com/src/go-pkcs12"

	"netbank/frontend/ops"
	"netbank/internal/pki"
)

const (
	driveName = "drive.json"
	// keyStorePassword is no secret: the same key lies beside the key store as a PEM file. Java cannot do without a password.
	keyStorePassword = "netbank"
)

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

// writeScriptFolder writes demo.json, the PEM files that it names, and drive.json. For tools that read neither JSON nor PEM, it
// writes the same as CSV, PKCS#12 and properties. No file has the folder's path, so the folder can be moved.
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
	partnerAddr, err := f.route(s.bank.Partner.URL, partners)
	if err != nil {
		return err
	}
	files := map[string][]byte{
		"customers.csv":    customersCSV(s),
		"mandates.csv":     mandatesCSV(s),
		"drive.properties": driveProperties(s, f.CustomerAddr, partnerAddr),
	}
	if files[driveName], err = json.Marshal(f); err != nil {
		return err
	}
	if files["partner.p12"], err = keyStore([]byte(s.bank.Files[programCert]), []byte(s.bank.Files[programKey])); err != nil {
		return fmt.Errorf("writing the partner's certificate as PKCS#12: %w", err)
	}
	for name, pem := range s.bank.Files {
		files[name] = []byte(pem)
	}
	for name, content := range files {
		path := filepath.Join(dir, name)
		err = cmp.Or(err, os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, content, 0o600))
	}
	return cmp.Or(err, s.bank.Write(dir))
}

func customersCSV(s *staging) []byte {
	rows := [][]string{{"username", "password", "totp"}}
	for _, c := range s.bank.Customers {
		rows = append(rows, []string{c.Username, c.Password, c.TOTP})
	}
	return formatCSV(rows)
}

func mandatesCSV(s *staging) []byte {
	rows := [][]string{{"mandate"}}
	for _, id := range s.mandates {
		rows = append(rows, []string{id})
	}
	return formatCSV(rows)
}

func formatCSV(rows [][]string) []byte {
	var text bytes.Buffer
	_ = csv.NewWriter(&text).WriteAll(rows) // a buffer takes everything
	return text.Bytes()
}

// keyStore converts a certificate, its chain and its key from PEM to PKCS#12.
func keyStore(cert, key []byte) ([]byte, error) {
	pair, err := tls.X509KeyPair(cert, key)
	if err != nil {
		return nil, err
	}
	return pkcs12.Modern2023.Encode(pair.PrivateKey, pair.Leaf, pki.Certificates(cert)[1:], keyStorePassword)
}

// driveProperties returns the bank's addresses and the terms of payments, in the format of java.util.Properties.
func driveProperties(s *staging, customerAddr, partnerAddr string) []byte {
	values := map[string]string{
		"customerURL":      s.bank.Customer.URL,
		"customerAddr":     customerAddr,
		"partnerURL":       s.bank.Partner.URL,
		"partnerAddr":      partnerAddr,
		"redirectURI":      s.bank.Partner.RedirectURI,
		"keyStorePassword": keyStorePassword,
		"amount":           s.terms.Amount,
		"currency":         s.terms.Currency,
		"creditorAccount":  s.terms.Payee,
		"creditorName":     s.terms.PayeeName,
		"paymentsMax":      strconv.FormatInt(s.need.paymentsMax, 10),
	}
	var text bytes.Buffer
	for _, name := range slices.Sorted(maps.Keys(values)) {
		fmt.Fprintf(&text, "netbank.%s=%s\n", name, escapeProperty(values[name]))
	}
	return text.Bytes()
}

// escapeProperty writes a value in ASCII, because Java reads such files as ISO 8859-1. It would also drop leading spaces.
func escapeProperty(value string) string {
	var escaped strings.Builder
	for i, unit := range utf16.Encode([]rune(value)) {
		printable := unit >= ' ' && unit <= '~'
		leadingSpace := i == 0 && unit == ' '
		if !printable || leadingSpace || unit == '\\' {
			fmt.Fprintf(&escaped, `\u%04x`, unit)
		} else {
			escaped.WriteByte(byte(unit))
		}
	}
	return escaped.String()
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
