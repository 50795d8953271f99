package feed

import (
	"bufio"
	"encoding/binary"
	"hash/crc32"
	"io"
	"slices"

	"netbank/cluster/journal"
)

// A record holds the events of one entry:
//
//	CRC-32C of the rest (4 bytes) | length of the events (4) | generation (8) | index (8) | stamp (8) | events
const headerBytes = 32

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

type record struct {
	generation, stamp journal.Millis
	index             uint64
	raw               []byte // all of it
}

func (r *record) events() []byte { return r.raw[headerBytes:] }

// end returns the cursor after the entry.
func (r *record) end() Cursor { return Cursor{Generation: r.generation, Index: r.index + 1} }

func appendRecord(to []byte, generation journal.Millis, index uint64, stamp journal.Millis, events []byte) []byte {
	at := len(to)
	to = binary.BigEndian.AppendUint64(to, uint64(len(events))) // its upper half is left for the checksum
	for _, n := range [...]uint64{uint64(generation), index, uint64(stamp)} {
		to = binary.BigEndian.AppendUint64(to, n)
	}
	to = append(to, events...)
	binary.BigEndian.PutUint32(to[at:], crc32.Checksum(to[at+4:], castagnoli))
	return to
}

// lengthOf returns the length of the record that begins with a header.
func lengthOf(header []byte) int64 { return headerBytes + int64(binary.BigEndian.Uint32(header[4:])) }

// cutRecord returns the record at the beginning of b, and reports whether it is whole and undamaged.
func cutRecord(b []byte) (record, bool) {
	if len(b) < headerBytes || lengthOf(b) > int64(len(b)) {
		return record{}, false
	}
	number := binary.BigEndian.Uint64
	r := record{generation: journal.Millis(number(b[8:])), index: number(b[16:]), stamp: journal.Millis(number(b[24:])), raw: b[:lengthOf(b)]}
	return r, binary.BigEndian.Uint32(b) == crc32.Checksum(r.raw[4:], castagnoli)
}

// scan calls f with the records in the next size bytes, until f returns false or a record is torn or damaged. A record is
// valid only during the call.
func scan(from io.Reader, size int64, f func(*record) bool) error {
	in := bufio.NewReaderSize(from, int(min(size, markBytes)))
	var r record
	for size >= headerBytes {
		header, err := in.Peek(headerBytes)
		if err != nil {
			return unlessShort(err)
		}
		length := lengthOf(header)
		if size -= length; size < 0 {
			break
		}
		r.raw = slices.Grow(r.raw[:0], int(length))[:length]
		if _, err := io.ReadFull(in, r.raw); err != nil {
			return unlessShort(err)
		}
		var whole bool
		if r, whole = cutRecord(r.raw); !whole || !f(&r) {
			break
		}
	}
	return nil
}

// unlessShort takes a file that is shorter than it was for a damaged one.
func unlessShort(err error) error {
	if err == io.EOF || err == io.ErrUnexpectedEOF {
		return nil
	}
	return err
}
