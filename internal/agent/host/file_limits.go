package host

import (
	"fmt"
	"syscall"

	"netbank/frontend/edge"
)

const (
	// ownFilesMax is how many file descriptors are reserved for the operator port, other nodes, the core, webhooks and
	// the journal's files. Otherwise operators could not look into a node whose customer listener is full.
	ownFilesMax = 4_096
	// partnerShare is the share of the remaining descriptors for partners if there are not enough for all: one in
	// eight.
	partnerShare = 8
)

// ConnectionLimits divides this process's file descriptors among the listeners. note is to be logged once they are open;
// empty: each gets its full number.
func ConnectionLimits() (customers, partners edge.Limits, note string) {
	var files syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &files); err != nil {
		return customers, partners, fmt.Sprintf("the limit of open files cannot be read (%v), so customers could use up the connections kept for operators", err)
	}
	full := edge.DefaultLimits().Connections
	customers.Connections, partners.Connections = shareFiles(files.Cur, full)
	if customers.Connections < full || partners.Connections < full {
		note = fmt.Sprintf("the limit of %d open files leaves only %d connections for customers and %d for partners, instead of %d each; raise it (LimitNOFILE or ulimit -n)",
			files.Cur, customers.Connections, partners.Connections, full)
	}
	return customers, partners, note
}

// shareFiles returns the number of connections of each listener, at most full.
func shareFiles(files uint64, full int) (customers, partners int) {
	own := min(ownFilesMax, files/2)
	others := files - own
	partners = int(min(uint64(full), others/partnerShare))
	customers = int(min(uint64(full), others-uint64(partners)))
	return customers, partners
}
