package reconcile

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"netbank/frontend/ops"
)

// warningsOf returns the warnings about a file of the first day, or "trusted".
func warningsOf(t *testing.T, text string, basis ops.ReconciliationBasis, all []ops.Payment) string {
	t.Helper()
	file, err := Read(strings.NewReader(letters.Replace(text)), Options{})
	if err != nil {
		t.Fatal(err)
	}
	r, err := Compare(file, firstDay, &basis, among(all, new(int)))
	if err != nil {
		t.Fatal(err)
	}
	if r.Distrusted != "" && len(r.Warnings) == 0 {
		t.Error("without a warning, a distrusted file could end a hold")
	}
	return cmp.Or(r.Distrusted, strings.Join(r.Warnings, "; "), "trusted")
}

func TestAFileIsDistrustedIfMostOfItsPeriodDiffers(t *testing.T) {
	var basis ops.ReconciliationBasis
	f := func(all []ops.Payment, lines, want string) {
		t.Helper()
		check(t, warningsOf(t, header+lines, basis, all), want)
	}
	day := series(30, time.Hour, time.Second)
	f(day, linesFor(1, 15), "trusted")
	f(day, linesFor(1, 14), "16 of the period's 30 payments differ…")
	f(day, strings.ReplaceAll(linesFor(1, 30), "CNY", "USD"), "30 of the period's 30…")
	f(day[:9], "", "trusted")
	f(day[:12], linesFor(1, 3), "9 of the period's 12…")
	f(day[:10], "", "10 of the period's 10…")
	f(day[:2], linesFor(1, 30), "28 of the period's 30…")
	f(series(72, -48*time.Hour+time.Minute, time.Hour), linesFor(1, 50), "22 of the period's 24…") // earlier days do not count

	basis = ops.ReconciliationBasis{Restored: true, GapFromMs: day[1].Changed}
	f(day[:2], linesFor(1, 30), "trusted")
	f(day, linesFor(101, 130), "30 of the period's 30…")
	basis.GapFromMs = midnight.AddDate(0, 0, 2).UnixMilli()
	f(day[:2], linesFor(1, 30), "28 of the period's 30…")
}

func dated(from, to, entries string) string {
	return fmt.Sprintf("<FrToDt><FrDtTm>2026-11-%s</FrDtTm><ToDtTm>2026-11-%s</ToDtTm></FrToDt>", from, to) + entries
}

func TestAFileOfAnotherPeriodIsDistrusted(t *testing.T) {
	var basis ops.ReconciliationBasis
	f := func(all []ops.Payment, text, want string) {
		t.Helper()
		check(t, warningsOf(t, text, basis, all), want)
	}
	const stated, inferred = "its own period (FrToDt: 2026-11-…", "it has payments of another period…"
	two := series(2, -time.Hour, 2*time.Hour) // one on the day before
	f(two, document(8, dated("10T00:00:00Z", "11T00:00:00Z", entryA)), stated)
	f(two[:1], document(8, dated("10T00:00:00Z", "11T00:00:00Z", entryA)), stated)
	f(two, document(8, dated("10T00:00:00", "10T23:59:59", entryA)), inferred)
	f(two, document(8, entryA), inferred)
	f(two, header+linesFor(1, 1), inferred)
	f(two[:1], header+linesFor(1, 1), "trusted")

	f(three(), document(8, dated("11T08:00:00+08:00", "12T07:59:59+08:00", entryA)), "trusted")
	f(three(), document(8, dated("11T08:00:00", "12T07:59:59", entryA)), "trusted")
	f(three(), document(8, dated("11T00:00:00Z", "11T00:00:00Z", entryA)), "trusted")
	f(three(), document(8, "<Intrst>"+dated("01T00:00:00Z", "02T00:00:00Z", "</Intrst>")+entryA), "trusted")
	early := dated("11T00:00:00Z", "11T01:00:00Z", entryA)
	f(three(), document(8, early), stated)
	f(three(), document(8, early, dated("11T02:00:00Z", "12T00:00:00Z", "")), stated)
	f(three(), document(8, early, ""), "trusted")
	f(three()[:1], document(8, early), "trusted")

	basis = ops.ReconciliationBasis{Restored: true, GapFromMs: midnight.UnixMilli()}
	f(three()[:1], document(8, early), "…is only a part of the named one…")
	f(three(), document(8, dated("11T01:00:01Z", "11T23:59:59Z", entryB), early), "trusted")
}

func TestAFileWithAPartTwiceIsDistrusted(t *testing.T) {
	f := func(text, want string) {
		t.Helper()
		check(t, warningsOf(t, text, ops.ReconciliationBasis{}, three()), want)
	}
	const overlap = "it joins statements or tables that overlap…"
	f(document(8, entries)+document(8, entries), "…line 4 repeats line 1…")
	f(document(8, entryA+entryB, entryR, entryR), overlap)
	f(document(8, entryA, entryR+entryB+entryA), overlap)
	f(good+good, "…line 6 repeats line 2…")
	f(good+header+linesFor(1, 1), overlap)
	f(good+strings.TrimPrefix(good, header), "it has each of its 3 payments more than once…")
	// The core has really debited twice.
	f(good+linesFor(1, 1), "trusted")
	f(document(8, entryA+entries), "trusted")
	f(document(8, entries, strings.Replace(entryA, "11-11", "11-12", 1)), "trusted")
}

func TestAnIDThatContradictsItsReferenceRefusesTheFile(t *testing.T) {
	f := func(text string, options Options, want string) {
		t.Helper()
		check(t, told(text, options, firstDay, three()), want)
	}
	ordered := func(id string) string {
		return document(8, strings.Replace(entries, "202611110042", strings.ReplaceAll(id, "-", ""), 1))
	}
	const refused = "…the reference 010000000001, and beside it an ID…--reference TxId…--ignore-column…"
	for _, id := range []string{payment(9, "", time.Hour).ID, three()[1].ID} {
		f(ordered(id), Options{}, refused)
		f(ordered(id), Options{Reference: "TxId"}, allAgree)
		table := "reference,amount,currency,state,payment id\n<A>,12.34,CNY,debited," + id + "\n<B>,20,CNY,debited,\n<R>,5,CNY,refunded,\n"
		f(table, Options{}, refused)
		f(table, Options{Ignore: []string{"payment id"}}, allAgree+"; ignored payment id")
	}
	f(ordered(three()[0].ID), Options{}, allAgree)
}

func TestOnlyItsTimeMakesALineTooOld(t *testing.T) {
	const day = 24 * time.Hour
	all := series(131*24, -130*day+time.Minute, time.Hour)
	kept := slices.Concat(all[4:5], all[11*24:]) // the fifth has ended late
	basis := ops.ReconciliationBasis{Now: midnight.Add(day), PrunedReference: reference(11 * 24), ReceiptsKeptMs: (120 * day).Milliseconds()}
	f := func(name, at, want string) {
		t.Helper()
		today := strings.ReplaceAll(linesFor(130*24+1, 131*24), "\n", ",\n")
		file, err := Read(strings.NewReader("reference,amount,currency,state,time\n"+today+name+",12.34,CNY,debited,"+at+"\n"), Options{})
		if err != nil {
			t.Fatal(err)
		}
		read := 0
		check(t, summary(Compare(file, firstDay, &basis, among(kept, &read))), want)
		if read > 3*24 {
			t.Errorf("the payments of %d days were read", read/24)
		}
	}
	for _, name := range []string{"000000123456", all[0].RRN, all[0].ID} {
		for _, at := range []string{"2026-11-11 10:00", "", "1970-01-01 08:00"} {
			f(name, at, "… debited CNY 1234, outside…")
		}
		f(name, "2026-07-04 00:01", "outside …, too old 1")
	}
	f(all[4].RRN, "", "outside…")
}
