package dialect

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"netbank/core-adapter/iso8583"
)

// rejectCodeMax is the length of a reject code. It is too short for an account number.
const rejectCodeMax = 5

// rejectedType is the first digit of the type of a request that some cores return.
const rejectedType = 0x9000

// Rejection is a message in which the core returns a request instead of answering it.
type Rejection struct {
	Key Key // of the request
	// Code is what stands at the end of the core's new header, where the usual formats have their reject code.
	Code string
}

// Rejected looks for one of netbank's own requests inside a message that is no answer. b is what ReadFrame has returned, and buf
// the buffer that it has used. sent returns the frame of the request with a key, or nil if none waits for an answer.
func (c *Codec) Rejected(buf, b []byte, sent func(Key) []byte) (found Rejection, ok bool) {
	var m iso8583.Message
	for at := range b {
		key, exact, isRequest := c.requestAt(b[at:], &m)
		if !isRequest || at+c.coreHeaderBytes == 0 && m.MTI() < rejectedType { // nothing marks it as rejected
			continue
		}
		header := slices.Concat(buf[:c.coreHeaderBytes], b[:at])
		if frame := sent(key); frame != nil {
			lead := frame[:c.framing.lengthBytes+c.headerBytes]
			for _, own := range [][]byte{lead, lead[c.framing.lengthBytes:]} {
				if rest, cut := bytes.CutSuffix(header, own); cut && len(rest) > 0 {
					return Rejection{key, rejectCode(rest)}, true
				}
			}
			return Rejection{key, rejectCode(header)}, true
		}
		// Its call may have been given up. With nothing before it, it is a request of the core's own.
		if exact && at > 0 && !ok {
			found, ok = Rejection{Key: key}, true
		}
	}
	return found, ok
}

// requestAt reads a request of the dialect from the beginning of b. exact says that nothing follows it.
func (c *Codec) requestAt(b []byte, m *iso8583.Message) (key Key, exact, ok bool) {
	digits, _, err := c.layout.mti.value.Decode(b, 4)
	mti, valid := parseMTI(string(digits))
	if err != nil || !valid {
		return key, false, false
	}
	for _, spec := range slices.Concat(c.messages[:], c.refunds[:]) {
		if spec == nil || !slices.Contains([]iso8583.MTI{spec.mti, spec.repeat, spec.mti&0xfff | rejectedType, spec.repeat&0xfff | rejectedType}, mti) {
			continue
		}
		err := c.layout.unpack(b, m)
		if bad := new(iso8583.Error); err != nil && !(errors.As(err, &bad) && bad.Field > 1 && m.Has(bad.Field)) { // or only bytes after it
			return key, false, false
		}
		key, ok = c.keyIn(spec, m)
		return key, err == nil, ok
	}
	return key, false, false
}

// rejectCode returns the letters and digits at the end of a header, or else its last two bytes in hexadecimal.
func rejectCode(header []byte) string {
	from := len(header)
	for from > 0 && len(header)-from < rejectCodeMax && alphanumeric(header[from-1]) {
		from--
	}
	if len(header)-from >= 2 {
		return string(header[from:])
	}
	return fmt.Sprintf("%X", header[max(len(header)-2, 0):])
}
