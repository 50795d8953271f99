package dialect

import (
	"regexp"
	"strings"
	"testing"
)

func TestPresets_ShowTheLinesThatAddThePaymentID(t *testing.T) {
	for _, name := range Presets() {
		d, _ := Load(name)
		if sends := d.WithoutPaymentID(false) == nil; sends != (name == DefaultName) {
			t.Errorf("%s sends the ID: %v", name, sends)
		}
		text, _ := PresetText(name)
		file := "extends: " + name + "\n"
		for _, line := range regexp.MustCompile(`(?m)^#   (.*\n)`).FindAllSubmatch(text, -1) {
			file += string(line[1])
		}
		if d, err := Parse("core.yaml", []byte(file)); err != nil || d.WithoutPaymentID(true) != nil {
			t.Errorf("this does not add the ID (%v):\n%s", err, file)
		}
	}
}

func TestWithoutPaymentID_LooksAtEveryFieldOfWhatIsBooked(t *testing.T) {
	f := func(text string, refunds bool, want string) {
		t.Helper()
		d, err := Parse("core.yaml", []byte("extends: iso1987-ascii\n"+text))
		if err != nil {
			t.Fatal(err)
		}
		if got := strings.Join(d.WithoutPaymentID(refunds), " "); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	f(`reversal: {fields: {48: "{payment_id}"}}`, true, "debit refund")
	f(`debit: {fields: {48: "{payment_id}"}}`, true, "refund")
	f(`debit: {fields: {48: "{payment_id}"}}`, false, "")
	f(`debit: {fields: {62: "{payment_id}"}}`, true, "")
}

func TestAdd_ReplacesNoField(t *testing.T) {
	if _, err := Default().Add([]byte(`debit: {fields: {48: "{payment_id}"}}`)); err == nil || !strings.Contains(err.Error(), "in use") {
		t.Error(err)
	}
}
