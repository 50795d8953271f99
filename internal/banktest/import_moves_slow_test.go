//go:build slow

package banktest

import (
	"strings"
	"testing"

	"golang.org/x/crypto/bcrypt"
)

func TestMove_ToTheProviderAndBack(t *testing.T) {
	runWithAbsentProvider(t, func(b *Bank) {
		hash, err := bcrypt.GenerateFromPassword([]byte(firstPassword), bcrypt.DefaultCost)
		must(t, err)
		withHash := []string{`"password":`, `"passwordHash":`, firstPassword, string(hash)}
		b.Import("customers", customerLine(101, withHash...))
		file := providerLine(101) + providerLine(102)
		b.imports(0, "customers", file, "--dry-run", "customer 101: moves to the identity provider")
		b.signsInWhere("u101", "password")
		b.Import("customers", file, "imported 2")
		b.Operate(0, []string{"customers", "show", "u102"}, "signs in  at the identity provider")
		b.Operate(0, []string{"audit"}, "customer 101: moves to the identity provider")
		if status := b.Operate(0, []string{"status"}); strings.Contains(status, "hash of another system") {
			t.Errorf("the erased hash is counted:\n%s", status)
		}
		b.replaceKey()
		b.Restore(b.Backup())

		b.imports(0, "customers", file, "--json", `"unchanged":2`)
		old := customerLine(101, withHash...) + customerLine(102, `"password":"`+firstPassword+`",`, "")
		b.imports(0, "customers", old, "--json --strict", `"unchanged":2`, `"ignoredPasswords":1`)
		b.Import("customers", old, "1 with a password that is ignored")
		b.signsIn("u101", firstPassword, false)

		b.imports(1, "customers", strings.Replace(providerLine(102), "provider", "password", 1), "", "102: give either password")
		back := passwordLine(101, withHash...) + passwordLine(102)
		b.imports(0, "customers", back, "--dry-run", "101: leaves the identity provider; new password", "102: leaves the identity provider; new password")
		b.Import("customers", back, "passwords replaced: 2")
		b.signsIn("u101", firstPassword, true)
		b.signsIn("u102", firstPassword, true)
		b.imports(0, "customers", back, "--json", `"unchanged":2`)
	})
}
