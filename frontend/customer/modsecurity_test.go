package customer

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestManualExemptsTheRealFieldsFromModSecurity(t *testing.T) {
	read := func(path string) string {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	var exempt []string
	for _, m := range regexp.MustCompile(`!ARGS:(\w+)`).FindAllStringSubmatch(read("../../docs/balancers.md"), -1) {
		exempt = append(exempt, m[1])
	}
	fields := slices.Clone(shownParameters[:])
	input := regexp.MustCompile(`<input[^>]*\sname="(\w+)"[^>]*>`)
	templates, _ := filepath.Glob("../web/*.templ")
	for _, path := range templates {
		for _, m := range input.FindAllStringSubmatch(read(path), -1) {
			fields = append(fields, m[1])
			if strings.Contains(m[0], `type="password"`) && !slices.Contains(exempt, m[1]) {
				t.Errorf("the password %q in %s is not exempt", m[1], path)
			}
		}
	}
	for _, name := range exempt {
		if !slices.Contains(fields, name) {
			t.Errorf("no page has the field %q", name)
		}
	}
}
