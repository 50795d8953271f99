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

// scan calls f with the records in the next size bytes, until f returns false or a record is torn or damaged. A record is
// valid only during the call.
func scan(from io.Reader, size int64, f func(*record) bool) error {
	in, number := bufio.NewReaderSize(from, markBytes), binary.BigEndian.Uint64
	var r record
	for size >= headerBytes {
		header, err := in.Peek(headerBytes)
		if err != nil {
			return unlessShort(err)
		}
		length := headerBytes + int64(binary.BigEndian.Uint32(header[4:]))
		if size -= length; size < 0 {
			break
		}
		r.raw = slices.Grow(r.raw[:0], int(length))[:length]
		if _, err := io.ReadFull(in, r.raw); err != nil {
			return unlessShort(err)
		}
		r.generation, r.index, r.stamp = journal.Millis(number(r.raw[8:])), number(r.raw[16:]), journal.Millis(number(r.raw[24:]))
		if binary.BigEndian.Uint32(r.raw) != crc32.Checksum(r.raw[4:], castagnoli) || !f(&r) {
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
