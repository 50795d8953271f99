package record

import (
	"bufio"
	"encoding/binary"
	"io"
)

// entry is a record in the spool.
type entry struct {
	Place
	Identity
	number int  // from 0
	bad    bool // its fault is counted. Other rows of its id are rejected with it, because the record would lack a part
	json   []byte
}

// add appends an entry to the spool.
func (b *Batch) add(e *entry) error {
	if e == nil {
		return nil
	}
	e.number, b.dropped, b.Count = len(b.dropped), append(b.dropped, false), b.Count+1
	bad := uint64(0)
	if e.bad {
		b.drop(e)
		if bad, e.json, e.Aliases = 1, nil, nil; !b.layout.consents {
			e.Unique = nil
		}
	}
	b.aliases += len(e.Aliases)
	texts := append([]string{e.Holder}, e.Unique...)
	for alias, meaning := range e.Aliases {
		texts = append(texts, alias, meaning)
	}
	out := append(b.buffer[:0], 0, 0, 0, 0)
	for _, n := range []uint64{uint64(e.number), uint64(e.Line), uint64(e.Item), e.ID, bad, uint64(len(e.Unique)), uint64(len(e.Aliases))} {
		out = binary.AppendUvarint(out, n)
	}
	for _, text := range texts {
		out = append(binary.AppendUvarint(out, uint64(len(text))), text...)
	}
	b.buffer = append(out, e.json...)
	binary.BigEndian.PutUint32(b.buffer, uint32(len(b.buffer)-4))
	_, err := b.spool.Write(b.buffer)
	return err
}

// readEntry reads what add has written, and returns its size.
func readEntry(from io.Reader) (*entry, int64, error) {
	var length [4]byte
	if _, err := io.ReadFull(from, length[:]); err != nil {
		return nil, 0, err
	}
	rest := make([]byte, binary.BigEndian.Uint32(length[:]))
	size, err := io.ReadFull(from, rest)
	if err != nil {
		return nil, 0, err
	}
	number := func() uint64 {
		n, width := binary.Uvarint(rest)
		rest = rest[width:]
		return n
	}
	text := func() (s string) {
		n := number()
		s, rest = string(rest[:n]), rest[n:]
		return s
	}
	e := &entry{number: int(number()), Place: Place{int(number()), int(number())}, Identity: Identity{ID: number()}, bad: number() == 1}
	e.Unique = make([]string, number())
	aliases := number()
	e.Holder = text()
	for i := range e.Unique {
		e.Unique[i] = text()
	}
	if aliases > 0 {
		e.Aliases = make(map[string]string, aliases)
	}
	for range aliases {
		alias := text()
		e.Aliases[alias] = text()
	}
	e.json = rest
	return e, int64(len(length) + size), nil
}

func (b *Batch) scan(f func(e *entry, offset int64) error) error {
	in := bufio.NewReaderSize(io.NewSectionReader(b.spool, 0, b.spool.size()), RowBytesMax)
	for offset := int64(0); offset < b.spool.size(); {
		e, size, err := readEntry(in)
		if err == nil {
			err = f(e, offset)
		}
		if err != nil {
			return err
		}
		offset += size
	}
	return nil
}
