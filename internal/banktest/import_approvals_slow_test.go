//go:build slow

package banktest

import (
	"strings"
	"testing"

	"golang.org/x/crypto/bcrypt"
)

func TestApproval_OutlastsARehashAndANewKey(t *testing.T) {
	runNightly(t, func(b nightlyBank) {
		hash, err := bcrypt.GenerateFromPassword([]byte(firstPassword), bcrypt.DefaultCost)
		must(t, err)
		b.sends(0, "customers", customerLine(105, `"password"`, `"passwordHash"`, firstPassword, string(hash)), "the password hash of another system")
		next := customerLine(105, firstPassword, otherPassword, phoneA, phoneB)
		b.approves(b.sends(75, "customers", next))
		b.signsIn("u105", firstPassword, true)
		b.replaceKey()
		if status := b.Operate(0, []string{"status"}); strings.Contains(status, "hash of another system") {
			t.Fatalf("the sign-in has not replaced the hash:\n%s", status)
		}
		b.sends(0, "customers", next, "passwords replaced: 1, phones replaced: 1")
	})
}
