package main

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
)

const (
	frameMax           = 4096 // bytes after the length
	unionPayHeaderSize = 46
	unionPayID         = "00010000"
)

// errFraming means that the peer's bytes are not of this wire.
var errFraming = errors.New("wrong framing")

// readFrame returns the next message without its length and header, and the sender that a UnionPay header names.
func (w *wire) readFrame(r io.Reader) (body []byte, sender string, err error) {
	length := make([]byte, 2, 4)
	if w.asciiLength {
		length = length[:4]
	}
	if _, err := io.ReadFull(r, length); err != nil {
		return nil, "", err
	}
	size := uint64(binary.BigEndian.Uint16(length))
	if w.asciiLength {
		size, err = strconv.ParseUint(string(length), 10, 16)
	}
	if err != nil || size > frameMax {
		return nil, "", fmt.Errorf("%w: the length is %x", errFraming, length)
	}
	frame := make([]byte, size)
	if _, err := io.ReadFull(r, frame); err != nil {
		return nil, "", err
	}
	want := w.header
	if w.unionPay {
		if len(frame) >= unionPayHeaderSize {
			sender = strings.TrimRight(string(frame[17:28]), " ")
		}
		want = unionPayHeader(len(frame), unionPayID, sender)
	}
	body, ok := bytes.CutPrefix(frame, want)
	if !ok {
		return nil, "", fmt.Errorf("%w: the header is %x, not %x", errFraming, frame[:min(len(frame), len(want))], want)
	}
	return body, sender, nil
}

// frame puts length and header before a message of the host.
func (w *wire) frame(body []byte, receiver string) []byte {
	header := w.header
	if w.unionPay {
		header = unionPayHeader(unionPayHeaderSize+len(body), receiver, unionPayID)
	} else if len(header) == 5 && header[0] == 0x60 {
		header = slices.Concat(header[:1], header[3:], header[1:3])
	}
	size := len(header) + len(body)
	length := binary.BigEndian.AppendUint16(nil, uint16(size))
	if w.asciiLength {
		length = fmt.Appendf(nil, "%04d", size)
	}
	return slices.Concat(length, header, body)
}

func unionPayHeader(total int, destination, source string) []byte {
	return fmt.Appendf(nil, "\x2e\x01%04d%-11s%-11s\x00\x00\x00\x0000000000\x0000000", total, destination, source)
}
