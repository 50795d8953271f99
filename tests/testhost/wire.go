package main

import (
	"encoding/hex"
	"fmt"
	"slices"
	"time"

	"github.com/moov-io/iso8583"
	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/simplifiedchinese"
	"golang.org/x/text/encoding/unicode"
)

// operation is one kind of request.
type operation struct {
	types     []string // the first transmission, then repeats
	answer    string
	fields    []int // a request has exactly these
	constants map[int]string
}

// codes are the values of field 39.
type codes struct {
	approved, partial, declined, noAccount, noFunds, overLimit, formatError string
	noOriginal, overOriginal                                                string // decline a refund

	reversed        string // acknowledges a reversal
	unknownReversal string // answers the reversal of an unknown debit
	afterReversal   string // answers a debit that was reversed
	network         string
}

// wire is the bytes of a host's messages and their meaning.
type wire struct {
	version1993  bool
	asciiLength  bool
	hexBitmap    bool // and binary fields
	bcd          bool
	textCurrency bool // field 49 is not packed
	header       []byte
	unionPay     bool // has UnionPay's header, and local time in field 7
	charset      encoding.Encoding
	zone         *time.Location
	acquirer     string // empty: any
	payerField   int

	debit, balance, inquiry, reversal, network operation
	refund, refundReversal                     operation // see addRefunds

	codes        codes
	networkField int
	signOn, echo string
	signOff      string
	sendsNetwork bool  // the host sends echo and cut-over messages
	answerFields []int // in every answer, beside the usual ones

	formats map[int]format
	spec    *iso8583.MessageSpec
}

func newWire(name string, changes ...func(*wire) error) (*wire, error) {
	build := map[string]func() *wire{
		"netbank": netbankWire, "iso1987-ascii": ascii1987Wire, "iso1987-bcd": bcd1987Wire, "unionpay": unionPayWire, "iso1993-ascii": ascii1993Wire,
	}[name]
	if build == nil {
		return nil, fmt.Errorf("--wire %q: choose netbank, iso1987-ascii, iso1987-bcd, unionpay or iso1993-ascii", name)
	}
	w := build()
	w.zone = time.Local
	for _, change := range changes {
		if err := change(w); err != nil {
			return nil, err
		}
	}
	w.addRefunds()
	w.formats = formats(w.version1993)
	if w.textCurrency {
		w.formats[49] = format{'a', 0, 3}
	}
	w.spec = w.messageSpec()
	return w, nil
}

// netbankWire is docs/core-wire.md.
func netbankWire() *wire {
	return &wire{
		charset: unicode.UTF8, payerField: 2, networkField: 70, signOn: "001", signOff: "002", echo: "301",
		debit:    operation{[]string{"0200"}, "0210", []int{2, 3, 4, 7, 11, 12, 13, 32, 37, 41, 42, 48, 49}, map[int]string{3: "000000"}},
		balance:  operation{[]string{"0100"}, "0110", []int{2, 3, 7, 11, 12, 13, 32, 37, 41, 42, 49}, map[int]string{3: "310000"}},
		inquiry:  operation{[]string{"0600"}, "0610", []int{7, 11, 32, 37, 48}, nil},
		reversal: operation{[]string{"0420", "0421"}, "0430", []int{2, 3, 4, 7, 11, 32, 37, 48, 49, 90}, map[int]string{3: "000000"}},
		network:  operation{[]string{"0800"}, "0810", []int{7, 11, 70}, nil},
		codes: codes{
			approved: "00", partial: "10", declined: "05", noAccount: "14", noFunds: "51", overLimit: "61", formatError: "30",
			noOriginal: "57", overOriginal: "13",
			reversed: "00", unknownReversal: "00", afterReversal: "21", network: "00",
		},
	}
}

func ascii1987Wire() *wire {
	w := netbankWire()
	w.asciiLength, w.hexBitmap = true, true
	w.debit.fields = []int{2, 3, 4, 7, 11, 12, 13, 32, 37, 41, 42, 43, 49, 103}
	w.inquiry = operation{}
	w.reversal.fields = []int{2, 3, 4, 7, 11, 32, 37, 41, 42, 49, 90}
	w.codes.unknownReversal, w.codes.afterReversal = "25", "05"
	return w
}

func bcd1987Wire() *wire {
	w := ascii1987Wire()
	w.asciiLength, w.hexBitmap, w.bcd = false, false, true
	w.header = []byte{0x60, 0x00, 0x03, 0x00, 0x00}
	w.reversal.types, w.reversal.answer = []string{"0400"}, "0410"
	return w
}

func unionPayWire() *wire {
	w := ascii1987Wire()
	w.hexBitmap, w.unionPay, w.sendsNetwork = false, true, true
	w.charset = simplifiedchinese.GB18030
	w.balance = operation{[]string{"0200"}, "0210", w.balance.fields, map[int]string{3: "300000"}}
	w.reversal.types = []string{"0420"}
	w.network.types, w.network.answer = []string{"0820"}, "0830"
	for _, op := range []*operation{&w.debit, &w.balance, &w.reversal, &w.network} {
		op.fields = append(op.fields, 33)
	}
	w.answerFields = []int{15, 100, 128}
	return w
}

func ascii1993Wire() *wire {
	return &wire{
		version1993: true, asciiLength: true, hexBitmap: true,
		charset: unicode.UTF8, payerField: 2, networkField: 24, signOn: "801", signOff: "802", echo: "831",
		debit:    operation{[]string{"1200"}, "1210", []int{2, 3, 4, 7, 11, 12, 24, 32, 37, 41, 42, 43, 49, 103}, map[int]string{3: "000000", 24: "200"}},
		balance:  operation{[]string{"1100"}, "1110", []int{2, 3, 7, 11, 12, 24, 32, 37, 41, 42, 49}, map[int]string{3: "310000", 24: "108"}},
		reversal: operation{[]string{"1420", "1421"}, "1430", []int{2, 3, 4, 7, 11, 12, 24, 25, 32, 37, 41, 42, 49, 56}, map[int]string{3: "000000", 24: "400", 25: "4021"}},
		network:  operation{[]string{"1804"}, "1814", []int{7, 11, 12, 24}, nil},
		codes: codes{
			approved: "000", partial: "002", declined: "100", noAccount: "111", noFunds: "116", overLimit: "121", formatError: "904",
			noOriginal: "119", overOriginal: "110",
			reversed: "400", unknownReversal: "914", afterReversal: "100", network: "800",
		},
	}
}

// set changes one property, as its flag asks.
func (w *wire) set(property, value string) (err error) {
	switch property + "=" + value {
	case "length=binary", "length=ascii":
		w.asciiLength = value == "ascii"
	case "bitmap=binary", "bitmap=hex":
		w.hexBitmap = value == "hex"
	case "digits=ascii", "digits=bcd":
		w.bcd = value == "bcd"
	case "currency=digits", "currency=text":
		w.textCurrency = value == "text"
	case "charset=utf-8":
		w.charset = unicode.UTF8
	case "charset=gbk":
		w.charset = simplifiedchinese.GBK
	case "charset=gb18030":
		w.charset = simplifiedchinese.GB18030
	case "network=0800":
		w.network.types, w.network.answer, w.sendsNetwork = []string{"0800"}, "0810", false
	case "network=0820":
		w.network.types, w.network.answer, w.sendsNetwork = []string{"0820"}, "0830", true
	case "accounts=2":
	case "accounts=102":
		w.payerField = 102
		for _, op := range []*operation{&w.debit, &w.balance, &w.reversal} {
			op.fields[0] = 102
		}
		if !slices.Contains(w.debit.fields, 103) {
			w.debit.fields = append(w.debit.fields, 103)
		}
	case "acquirer=" + value:
		w.acquirer = value
	case "zone=" + value:
		if w.zone, err = time.LoadLocation(value); err != nil {
			return fmt.Errorf("--zone: %w", err)
		}
	case "header=" + value:
		if w.header, err = hex.DecodeString(value); err != nil {
			return fmt.Errorf("--header %q: %w", value, err)
		}
	default:
		return fmt.Errorf("--%s %q: `go doc ./tests/testhost` lists the values", property, value)
	}
	return nil
}
