package dialect

import (
	"bufio"
	"bytes"
	"slices"
	"testing"

	coreadapter "netbank/core-adapter"
	"netbank/core-adapter/iso8583"
)

func TestARejectMessageNamesItsRequestAndCode(t *testing.T) {
	// f wraps a request, given as length, header and message, into what follows the length of a reject message.
	f := func(preset, want string, wrap func(length, header, message []byte) []byte) {
		t.Helper()
		c := bound(t, "extends: "+preset)
		for _, op := range []Operation{Debit, Reversal, Balance, SignOn} {
			frame, key := encoded(t, c, request(op))
			n, h := c.framing.lengthBytes, c.headerBytes
			buf := wrap(frame[:n], frame[n:n+h], frame[n+h:])
			got, ok := c.Rejected(buf, buf[h:], func(k Key) []byte { return map[Key][]byte{key: frame}[k] })
			if !ok || got != (Rejection{key, want}) {
				t.Errorf("%s, %v: %+v, %v; want the code %q", preset, op, got, ok, want)
			}
		}
	}
	coded := func(header []byte) []byte { return append(slices.Clone(header[:len(header)-5]), "10045"...) }
	f("unionpay", "10045", func(_, h, m []byte) []byte { return slices.Concat(coded(h), h, m) })
	f("unionpay", "10045", func(l, h, m []byte) []byte { return slices.Concat(coded(h), l, h, m) })
	f("unionpay", "10045", func(_, h, m []byte) []byte { return slices.Concat(coded(h), m, []byte("MAC")) })
	f("iso1987-bcd", "0009", func(_, h, m []byte) []byte { return slices.Concat(h, []byte{0x80, 0, 0, 9}, h, m) })
	f("netbank", "E12", func(_, _, m []byte) []byte { return slices.Concat([]byte("REJECT E12"), m) })
	f("iso1993-ascii", "", func(_, _, m []byte) []byte { return slices.Concat([]byte("9"), m[1:]) })
}

func FuzzRejected(f *testing.F) {
	c := bound(f, "extends: unionpay")
	frame, key := encoded(f, c, request(Debit))
	f.Add(slices.Concat([]byte("0300"), frame[4:50], frame, make([]byte, 300)))
	f.Fuzz(func(t *testing.T, stream []byte) {
		buf := make([]byte, FrameBytesMax)
		b, _ := c.ReadFrame(bufio.NewReader(bytes.NewReader(stream)), buf)
		if got, _ := c.Rejected(buf, b, func(k Key) []byte { return map[Key][]byte{key: frame}[k] }); len(got.Code) > rejectCodeMax {
			t.Errorf("the code is %q", got.Code)
		}
	})
}

func TestUnionPays21IsADecline(t *testing.T) {
	var m iso8583.Message
	m.Reset(iso8583.DebitRequest.Answer())
	m.Put(iso8583.FieldResponse, []byte("21"))
	if a, err := bound(t, "extends: unionpay").Interpret(request(Debit), &m); err != nil || a.Word != coreadapter.Declined || a.Code() != "21" {
		t.Errorf("%+v, %v", a, err)
	}
}
