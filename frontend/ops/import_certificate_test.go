package ops

import (
	"crypto/sha256"
	"io"
	"testing"

	"netbank/cluster/journal"
	"netbank/cluster/journal/command"
)

type comparableCredentials struct{ clearCredentials }

func (comparableCredentials) Matches(secret command.Secret, _ uint64, sealed []byte, value string, _ bool) (bool, error) {
	return secret != command.Secret_SECRET_PHONE || string(sealed) == value, nil
}

func (comparableCredentials) Digest(text []byte) ([]byte, error) {
	sum := sha256.Sum256(text)
	return sum[:], nil
}

func TestAnImportByCertificateIsToldThatNoTokenCanApproveIt(t *testing.T) {
	b := newCustomerBank(t)
	h := changedPort(t, io.Discard, nil, nil, func(c *Config) {
		c.Bank = b
		c.Credentials = comparableCredentials{}
	})
	sendAs(t, h, "first operator", "POST", "/api/v1/customers", lineWithPhone(2, "+8613800001234"), 200)
	rule := &command.SetApprovalRule{On: true, Imports: true, Reason: "x", Operator: "ann"}
	b.must(&journal.Command{Body: &command.Command_SetApprovalRule{SetApprovalRule: rule}})
	sendAs(t, h, "first operator", "POST", "/api/v1/customers?reason=x", lineWithPhone(2, "+8613900005678"), 422, `"requestWarning":"No personal token`)
}
