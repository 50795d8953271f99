//go:build compat

package compat

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"netbank/tests/programs"
)

// recordData has the programs write a data directory, a backup and an archive, and records what they show after opening each.
func recordData(t *testing.T, fixtures string) {
	dir := t.TempDir()
	kekFile := writeData(t, dir).kekFile
	opening := time.Now().Add(2 * time.Second).Truncate(time.Second)
	writeLines(t, dir, clockFile, []string{opening.UTC().Format(time.RFC3339)})
	writeZip(t, fixtures, "data.zip", os.DirFS(dir))
	time.Sleep(time.Until(opening))

	for name, from := range map[string]string{"directory": "", "backup": backupFile, "archive": archiveDir} {
		dir := unpackData(t, fixtures)
		if from != "" {
			check(t, os.RemoveAll(filepath.Join(dir, dataDir)))
			output(t, dir, programs.Bank, "restore", "--from", from, "--data-dir", dataDir, "--kek-file", kekFile, "--yes")
		}
		writeLines(t, dir, clockFile, []string{time.Now().UTC().Format(time.RFC3339Nano)}) // not before the restore
		n, extra := openData(t, dir, silentAddr(t)), readIndex(t, dir, name)
		n.contents(t, extra)
		time.Sleep(settleTime)
		lines := withoutShippedPlans(n.contents(t, extra))
		writeLines(t, fixtures, name+".txt", slices.DeleteFunc(lines, func(line string) bool { return !stored(line, opening) }))
		if from == "" {
			writeLines(t, fixtures, "events.txt", n.events(t, dir, extra))
		}
		n.kill()
	}
}

// withoutShippedPlans removes the lines of the plans that are part of the program.
func withoutShippedPlans(lines []string) []string {
	for _, line := range slices.Clone(lines) {
		if plan, ok := strings.CutSuffix(line, ".shipped = true"); ok {
			lines = slices.DeleteFunc(lines, func(line string) bool { return strings.HasPrefix(line, plan) })
		}
	}
	return lines
}

// derived matches the paths of values that come from the program or the clock: previews, advice, and the minutes for which the
// bank has been open.
var derived = regexp.MustCompile(`^hold\.next|^plans\..*\.(effect(Phrases)?\[|after\.)|\.(availability\.|asOf$|bookable$)`)

// stored reports whether a line is about the data, and not about the program or the moment of opening it.
func stored(line string, opening time.Time) bool {
	path, value, _ := strings.Cut(line, " = ")
	if derived.MatchString(path) {
		return false
	}
	at, err := time.Parse(time.RFC3339, strings.Trim(value, `"`))
	if ms, notNumber := strconv.ParseInt(value, 10, 64); notNumber == nil {
		at, err = time.UnixMilli(ms), nil
	}
	return err != nil || at.Before(opening) || at.After(opening.Add(10*time.Minute))
}

// writeData restores a bank, stores every kind of record, brings a payment into every state, and takes a backup and with it a snapshot.
// Then it stores every kind again and kills the node, so that those records are only in the log.
func writeData(t *testing.T, dir string) *node {
	fingerprint := writeCertificate(t, dir)
	core, coreAdmin := startCore(t)
	check(t, os.Mkdir(filepath.Join(dir, archiveDir), 0o700))
	messages := startGateway(t)
	flags := []string{
		"--data-dir", filepath.Join(dir, dataDir), "--core-addr", core, "--core-refunds", "--book-later", "4h",
		"--archive", filepath.Join(dir, archiveDir), "--message-gateway", messages.URL, "--risk-url", startRiskEngine(t),
	}
	flags = append(flags, providerFlags(t)...)
	r := seededRecording(t, startNode(t, dir, append(flags, "--clock-file", writeOffset(t, -beforeRestore))...), fingerprint, coreAdmin)
	lost := r.loseDebits(dir)
	r.connect(startNode(t, dir, flags...))
	r.endHold(lost)
	r.awaitMerged(dir)
	r.resolve(lost, 0)
	r.enrolPayer()
	writeIndex := func(name string) {
		text, err := json.Marshal(r.index)
		check(t, err)
		writeLines(t, dir, name+".json", []string{string(text)})
	}
	check(t, r.operate("customers", "block", blocked, "--reason", "password stolen", "--yes"))
	check(t, r.operate("retention", "set", "--receipt-days", "400", "--reason", "auditors", "--yes"))
	r.lowerDailyLimit("5000")
	paid := r.pay("settles", "settled")
	first, debit := r.useMandates(paid)
	r.planSale("before", "--for", "2h")
	imported := r.administer(100)
	r.protect(100)
	r.moveToProvider(104)
	r.debit(imported, noticeSent, "settled")
	messages.await(t, noticeSent)
	r.index.Cursor = r.newestCursor()

	r.create(time.Hour)
	r.cancel()
	r.await(r.create(2*time.Second).PaymentID, "expired")
	r.core("/faults", `{"decline": "51"}`)
	r.pay("declined", "rejected")

	r.core("/faults", `{"dropRequests": 1}`)
	id := r.pay("reversed", "in-doubt")
	r.core("/faults", `{}`)
	r.await(id, "rejected")

	r.core("/faults", `{"dropRequests": 1}`)
	id = r.pay("reversing", "in-doubt")
	r.core("/model", `{"kind": "servers", "servers": 64, "reversalMillis": 60000}`)
	r.core("/faults", `{}`)
	r.await(id, "reversing")
	r.core("/faults", `{"dropRequests": 1}`)
	r.pay("in-doubt", "in-doubt")
	r.debit(first, "7.00", "in-doubt")
	r.publishNotice("Before the backup.")
	r.act("policy", "set", "--seats", "1")
	r.pay("settles", "authorised")
	r.accept("declined")
	check(t, r.operate("backup", "--out", filepath.Join(dir, backupFile)))
	writeIndex("backup")

	r.core("/faults", `{}`)
	check(t, r.operate("policy", "set", "--seats", "40", "--weight", "1=3", "--reason", "a campaign", "--yes"))
	r.addPasskey("My laptop")
	r.lowerDailyLimit("4000")
	r.debit(first, "8.00", "settled")
	second, _ := r.useMandates(paid)
	check(t, r.operate("mandates", "revoke", first, "--reason", "the customer called", "--yes"))
	r.planSale("after", "--for", "1h", "--at", time.Now().Add(48*time.Hour).Format(time.RFC3339))
	r.publishNotice("After the backup.")
	r.administer(200)
	r.protect(200)
	r.moveToProvider(204)
	r.resolve(lost, 1)
	messages.Close()
	r.debit(imported, noticeWaiting, "settled")
	r.awaitApproval()
	r.create(23 * time.Hour)
	r.cancel()
	r.core("/faults", `{"dropRequests": 1}`)
	r.debit(second, "9.00", "in-doubt")
	r.refund(debit, "3.00", "in-doubt")
	r.pay("authorised", "authorised")
	r.accept("reversed")
	r.index.LastCursor = r.newestCursor()
	r.awaitArchived(t, dir, r.index.LastCursor)
	r.kill()
	writeIndex("directory")
	writeIndex("archive")
	return r.node
}
