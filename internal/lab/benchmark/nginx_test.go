package benchmark

import (
	"strings"
	"testing"
)

func TestNginx_TakesTheRulesOfTheUpstreamBlockWithoutItsServers(t *testing.T) {
	f := func(file, want string) {
		t.Helper()
		rules, found := upstreamRules([]byte(file))
		if got := strings.Join(strings.Fields(rules), " "); got != want || found != (want != "") {
			t.Errorf("%q: %q, %v", file, got, found)
		}
	}
	f("upstream netbank_customers {\n\t# a server; or } two\n\tleast_conn;\n\tserver 10.0.0.1:8080 down;\n\tkeepalive 2;\n}\nserver { listen 443; }", "least_conn; keepalive 2;")
	f("\ufeffupstream netbank_customers\r\n{ random two; server a; server b;\r\n}\r\n", "random two;")
	f("upstream netbank_partners { least_conn; }", "")
	f("# upstream netbank_customers { least_conn; }", "")
}
