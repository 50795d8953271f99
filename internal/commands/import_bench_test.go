package commands

import (
	"bufio"
	"bytes"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"

	"netbank/frontend/ops"
	"netbank/frontend/record"
)

// BenchmarkImport measures the command's own time and memory: the node is simulated, and only counts lines. In "scattered",
// each customer has a second row in the second half of the table. The peak is that of the process so far, so run one case at
// a time:
//
//	go test ./internal/commands -run '^$' -bench 'Import/^table$/^1000000$' -benchtime 1x
func BenchmarkImport(b *testing.B) {
	const hash = "$argon2id$v=19$m=19456,t=2,p=1$c2FsdHNhbHRzYWx0c2FsdA$ZGlnZXN0ZGlnZXN0ZGlnZXN0ZGlnZXN0ZGlnZXN0ZGk"
	const header = "id,username,passwordHash,phone,name,account,currency,label\n"
	const row = `%[1]d,user%[1]d,"` + hash + `",+86138%08[1]d,王小雨,6222%015[1]d,CNY,储蓄账户` + "\n"
	const object = `{"id":%[1]d,"username":"user%[1]d","passwordHash":"` + hash +
		`","phone":"+86138%08[1]d","name":"王小雨","accounts":[{"number":"6222%015[1]d","currency":"CNY","label":"储蓄账户"}]}` + "\n"
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		n := 0
		for lines := record.Lines(r.Body, ops.LineBytesMax); lines.Scan(); {
			n++
		}
		fmt.Fprintf(w, `{"imported":%d}`, n)
	}))
	defer node.Close()
	for _, form := range []struct {
		name, header string
		parts        []string
	}{{"lines", "", []string{object}}, {"table", header, []string{row}}, {"scattered", header, []string{row, "%[1]d,,,,,6226%015[1]d,CNY,工资账户\n"}}} {
		for _, customers := range []int{100_000, 1_000_000, 17_000_000} {
			b.Run(fmt.Sprint(form.name, "/", customers), func(b *testing.B) {
				if customers > 1_000_000 && os.Getenv("NETBANK_LARGE_IMPORT") == "" {
					b.Skip("needs 20 GB of temporary space; set NETBANK_LARGE_IMPORT=1")
				}
				dir := b.TempDir()
				name, token := filepath.Join(dir, "customers"), filepath.Join(dir, "token")
				writeCustomers(b, name, form.header, form.parts, customers)
				if err := os.WriteFile(token, []byte(secret), 0o600); err != nil {
					b.Fatal(err)
				}
				for b.Loop() {
					var out bytes.Buffer
					run([]string{"customers", "import", name, "--operator=" + node.URL, "--operator-token-file=" + token}, &terminal{out: &out, err: &out})
					if out.String() != fmt.Sprintf("imported %d\n", customers) {
						b.Fatalf("%.500s", &out)
					}
				}
				b.ReportMetric(float64(b.Elapsed().Microseconds())/float64(b.N*customers), "µs/customer")
				if use := new(syscall.Rusage); runtime.GOOS == "linux" && syscall.Getrusage(syscall.RUSAGE_SELF, use) == nil {
					b.ReportMetric(float64(use.Maxrss)*1024/1e6, "peak-MB")
				}
			})
		}
	}
}

func writeCustomers(b *testing.B, name, header string, formats []string, customers int) {
	file, err := os.Create(name)
	if err != nil {
		b.Fatal(err)
	}
	defer file.Close()
	out := bufio.NewWriter(file)
	fmt.Fprint(out, header)
	for _, format := range formats {
		for i := range customers {
			fmt.Fprintf(out, format, i*7919%customers+1) // not sorted
		}
	}
	if err := out.Flush(); err != nil {
		b.Fatal(err)
	}
}
