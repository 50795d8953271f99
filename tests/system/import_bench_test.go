//go:build system

package system

import (
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"netbank/bench/machine"
	"netbank/internal/banktest"
	"netbank/session"
)

// BenchmarkUnchangedImport compares the second import of a file with the first: the bytes that the node writes to files and
// sockets, and the processor time of node and command together. It needs Linux.
func BenchmarkUnchangedImport(b *testing.B) {
	const customers = 100_000
	hash, err := session.HashPassword("six-herons-by-the-lake", session.Cheap)
	must(b, err)
	var table strings.Builder
	table.WriteString("id,username,passwordHash,phone,name,tier,account,currency\n")
	for i := range customers {
		fmt.Fprintf(&table, "%d,user%[1]d,%q,+86138%08[1]d,王小雨,1,6222%015[1]d,CNY\n", 1000+i, hash)
	}
	for b.Loop() {
		bank := banktest.Prepare(processes{b}, 1)
		bank.Open()
		var written, cpu [3]float64
		for run := range 3 {
			if run > 0 {
				bank.Import("customers", table.String(), fmt.Sprint("imported ", customers))
			}
			time.Sleep(3 * time.Second) // for the feed and the store, which write afterwards
			var commands syscall.Rusage
			must(b, syscall.Getrusage(syscall.RUSAGE_CHILDREN, &commands))
			cpu[run] = (machine.Used(bank.Node.PID).CPU + time.Duration(commands.Utime.Nano()+commands.Stime.Nano())).Seconds()
			counters, err := os.ReadFile(fmt.Sprintf("/proc/%d/io", bank.Node.PID))
			must(b, err)
			_, err = fmt.Sscanf(string(counters), "rchar: %d\nwchar: %f", new(int64), &written[run])
			must(b, err)
		}
		b.ReportMetric(cpu[1]-cpu[0], "first-cpu-s")
		b.ReportMetric(100*(cpu[2]-cpu[1])/(cpu[1]-cpu[0]), "cpu-%")
		b.ReportMetric(100*(written[2]-written[1])/(written[1]-written[0]), "bytes-%")
	}
}
