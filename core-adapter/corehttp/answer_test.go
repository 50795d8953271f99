package corehttp

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"

	coreadapter "netbank/core-adapter"
)

const (
	account = "6222021234567890123"
	names   = `"reference":"01000000001A","paymentId":"019ab0c4-5b7e-7c3a-9d2f-0123456789ab"`
	booked  = `"account":"` + account + `","amountMinor":1234,"currency":"CNY"`
)

func testDebit() coreadapter.Debit {
	return coreadapter.Debit{
		Reference: coreadapter.Reference{PaymentID: "019ab0c4-5b7e-7c3a-9d2f-0123456789ab", Transmission: "1111020000", STAN: 42, RRN: "01000000001A"},
		Account:   account, Minor: 1234, Currency: "CNY", CreditorAccount: "6228480000000000017", CreditorName: "示例商店", EndToEndID: "ORDER-4711", Remittance: `2 "teas"`,
	}
}

// about returns a body that names the test's payment.
func about(status string, more ...string) string {
	return "{" + strings.Join(append([]string{names, `"status":"` + status + `"`}, more...), ",") + "}"
}

// summary shows everything of an answer that a caller decides by.
func summary(a coreadapter.Answer) string {
	parts := []string{a.Word.String(), a.ResponseCode}
	if a.CoreCode != "" {
		parts = append(parts, "core="+a.CoreCode)
	}
	if a.ApprovalCode != "" {
		parts = append(parts, "approval="+a.ApprovalCode)
	}
	for _, known := range []struct {
		err  error
		name string
	}{
		{coreadapter.ErrOtherDebit, "other"},
		{coreadapter.ErrUnreadable, "unreadable"},
		{coreadapter.ErrNotConnected, "down"},
		{ErrNoAnswer, "silent"},
		{ErrConnectionLost, "lost"},
		{ErrTooLate, "late"},
		{ErrBusy, "busy"},
		{ErrBadRequest, "invalid"},
		{ErrClosed, "closed"},
	} {
		if errors.Is(a.Err, known.err) {
			parts = append(parts, known.name)
		}
	}
	return strings.Join(strings.Fields(strings.Join(parts, " ")), " ")
}

func TestOnlyABodyThatNamesThePaymentDecides(t *testing.T) {
	d := testDebit()
	f := func(path string, status int, body, want string) {
		t.Helper()
		a := interpret(path, &d, &response{status: status, body: []byte(body)})
		if got := summary(a); got != want {
			t.Errorf("%s %d %s:\n got %s (%v)\nwant %s", path, status, body, got, a.Err, want)
		}
		if (a.Word == coreadapter.InDoubt) != (a.Err != nil) || strings.Contains(fmt.Sprint(a.Err), account[:12]) {
			t.Errorf("%s: the error is %v", body, a.Err)
		}
	}
	for _, path := range []string{PathDebit, PathInquire} {
		f(path, 200, about("approved"), "approved 00")
		f(path, 201, about("approved", booked, `"approvalCode":"A1B2C3"`, `"code":"000"`), "approved 00 core=000 approval=A1B2C3")
		f(path, 200, about("approved", `"fee":{"status":"x"}`, `"Status":"declined"`, `"account":null`), "approved 00")
		f(path, 200, about("approved", `"code":"TOO-LONG"`, `"approvalCode":1234567`, `"reason":[]`), "approved 00")
		f(path, 200, about("approved", `"amountMinor":1233`), "in-doubt 96 other")
		f(path, 200, about("approved", `"amountMinor":0`), "in-doubt 96 other")
		f(path, 200, about("approved", `"currency":"USD"`), "in-doubt 96 other")
		f(path, 200, about("approved", `"account":"6222021234567890124"`), "in-doubt 96 other")
		f(path, 200, about("partial", `"amountMinor":1000`), "in-doubt 10 other")
		f(path, 422, about("declined", `"reason":"insufficient-funds"`, `"code":"51"`), "declined 51")
		f(path, 200, about("declined", `"reason":"new"`, `"code":"E116"`), "declined 05 core=E116")
		for reason, code := range map[string]string{"refused": "05", "invalid-amount": "13", "no-account": "14", "expired": "54", "not-permitted": "57", "amount-limit": "61", "restricted": "62", "frequency-limit": "65"} {
			f(path, 200, about("declined", `"reason":"`+reason+`"`), "declined "+code)
		}
		f(path, 200, about("reversed"), "reversed 21")
	}
	for _, path := range []string{PathDebit, PathInquire, PathReverse} {
		f(path, 500, about("error"), "in-doubt 96")
		f(path, 200, about(account), "in-doubt 96")
		f(path, 502, "<html>"+account, "in-doubt 96 core=502")
		f(path, 400, `{"status":"declined"}`, "in-doubt 96 core=400")
		for _, body := range []string{
			"", "<html>", "null", "[]", "{}", `{"status":"approved"}`, "{" + names + "}", about("approved") + "{}", strings.TrimSuffix(about("approved"), "}"),
			about("declined", `"status":"approved"`), about("approved", `"amountMinor":12.34`), about("approved", `"account":`+account),
			strings.Replace(about("approved"), "1A", "1B", 1), strings.Replace(about("reversed"), "89ab", "89ac", 1),
		} {
			f(path, 200, body, "in-doubt 96 unreadable")
		}
	}
	f(PathDebit, 503, about("unavailable"), "declined 91")
	f(PathDebit, 200, about("unknown"), "in-doubt 96")
	f(PathDebit, 202, about("running"), "in-doubt 96")
	f(PathDebit, 200, about("declined", `"amountMinor":1`), "in-doubt 96")
	f(PathDebit, 200, about("declined", `"amountMinor":0`, `"reason":"insufficient-funds"`), "declined 51")
	f(PathDebit, 503, about("unavailable", `"amountMinor":0`), "declined 91")
	f(PathReverse, 200, about("reversed", `"amountMinor":0`), "approved 00")
	f(PathDebit, 401, "", "in-doubt 96 core=401")
	f(PathDebit, 404, "", "in-doubt 96 core=404")

	f(PathInquire, 404, about("unknown"), "unknown 25")
	f(PathInquire, 200, about("running"), "running 09")
	f(PathInquire, 503, about("unavailable"), "in-doubt 96")
	f(PathInquire, 200, about("declined", `"amountMinor":0`), "declined 05")
	f(PathInquire, 404, "not found", "in-doubt 40 core=404")
	f(PathInquire, 405, "", "in-doubt 40 core=405")
	f(PathInquire, 501, `{"status":"unknown"}`, "in-doubt 40 core=501")

	f(PathReverse, 200, about("reversed"), "approved 00")
	for _, status := range []string{"approved", "declined", "unknown", "unavailable", "partial"} {
		f(PathReverse, 200, about(status), "in-doubt 96")
	}

	d.Differed = true
	f(PathInquire, 200, about("approved"), "in-doubt 96 other")
	f(PathInquire, 200, about("approved", `"amountMinor":1234`, `"currency":"CNY"`), "in-doubt 96 other")
	f(PathInquire, 200, about("approved", booked), "approved 00")
	f(PathInquire, 200, about("reversed"), "reversed 21")
}

func TestABalanceNeedsItsReferenceAndCurrency(t *testing.T) {
	f := func(status int, fields string, want int64, wantErr error) {
		t.Helper()
		req := BalanceRequest{Envelope: Envelope{Reference: "Q00000000001"}, Account: account, Currency: "CNY"}
		if got, err := balanceOf(&req, &response{status: status, body: []byte("{" + fields + "}")}); got != want || !errors.Is(err, wantErr) {
			t.Errorf("%s: %d, %v; want %d, %v", fields, got, err, want, wantErr)
		}
	}
	const approved = `"reference":"Q00000000001","status":"approved"`
	f(200, approved+`,"currency":"CNY","availableMinor":-5`, -5, nil)
	f(200, approved+`,"currency":"CNY","availableMinor":0`, 0, nil)
	f(200, approved+`,"currency":"USD","availableMinor":5`, 0, coreadapter.ErrNoBalance)
	f(200, approved+`,"currency":"CNY"`, 0, coreadapter.ErrNoBalance)
	f(200, `"reference":"Q00000000001","status":"declined","currency":"CNY","availableMinor":5`, 0, coreadapter.ErrNoBalance)
	f(404, "", 0, coreadapter.ErrNoBalance)
	f(200, approved+`,"currency":"CNY","availableMinor":5,"account":"1"`, 0, coreadapter.ErrUnreadable)
	f(200, `"reference":"Q00000000002","status":"approved","currency":"CNY","availableMinor":5`, 0, coreadapter.ErrUnreadable)
}

// Whatever bytes come back, an outcome needs a body in which a second parser finds this payment and the status.
func FuzzAnswer(f *testing.F) {
	for _, body := range []string{about("approved", booked), about("declined", `"code":"51"`), about("reversed"), about("unknown"), "<html>"} {
		f.Add(fmt.Appendf(nil, "HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s", len(body), body))
		f.Add(fmt.Appendf(nil, "HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 404 No\r\nTransfer-Encoding: chunked\r\n\r\n%x\r\n%s\r\n0\r\n\r\n", len(body), body))
		f.Add([]byte("HTTP/1.0 200 OK\r\n\r\n" + body))
	}
	f.Fuzz(func(t *testing.T, wire []byte) {
		source := &boundedReader{from: strings.NewReader(string(wire)), left: headerMax + BodyMax}
		r, d := readResponse(bufio.NewReader(source), source), testDebit()
		if r.lost != nil {
			return
		}
		for _, path := range []string{PathDebit, PathInquire, PathReverse} {
			a := interpret(path, &d, &r)
			if len(a.ResponseCode) != 2 || len(a.CoreCode) > coreadapter.CoreCodeMax || len(a.ApprovalCode) > approvalCodeMax || strings.Contains(fmt.Sprint(a.Err), account) {
				t.Fatalf("%s: %+v", path, a)
			}
			if a.Word == coreadapter.InDoubt {
				continue
			}
			var fields map[string]json.RawMessage
			text := func(name string) (s string) {
				_ = json.Unmarshal(fields[name], &s)
				return s
			}
			if err := json.Unmarshal(r.body, &fields); err != nil || text("reference") != d.RRN || text("paymentId") != d.PaymentID {
				t.Fatalf("%s: %s decided by %q (%v)", path, a.Word, r.body, err)
			}
			if paid := a.Word == coreadapter.Approved && path != PathReverse; paid != (text("status") == "approved") {
				t.Fatalf("%s: %s decided by %q", path, a.Word, r.body)
			}
		}
	})
}
