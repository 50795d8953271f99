package derive

import (
	"encoding/binary"
	"fmt"
	"io"
)

// A request on the wire, big endian: number 4, function 1, memory or rounds 3, passes or block size 1, lanes 1, key size
// 1, salt size 1, password size 2; then salt and password. A node may start a newer program than its own, so the format
// must not change.
const requestHead = 14

func appendRequest(b []byte, number uint32, r *Request) []byte {
	first, second := r.costs()
	b = binary.BigEndian.AppendUint32(b, number)
	b = binary.BigEndian.AppendUint32(b, uint32(r.Function)<<24|*first)
	b = append(b, byte(*second), r.Lanes, r.KeySize, byte(len(r.Salt)))
	b = binary.BigEndian.AppendUint16(b, uint16(len(r.Password)))
	b = append(b, r.Salt...)
	return append(b, r.Password...)
}

// costs returns the two fields that are on the wire for the request's function.
func (r *Request) costs() (first, second *uint32) {
	if r.Function == Argon2id || r.Function == Argon2i {
		return &r.MemoryKiB, &r.Passes
	}
	return &r.Rounds, &r.BlockSize
}

// readRequest reads a request. It returns io.EOF if there are no more.
func readRequest(from io.Reader) (number uint32, r *Request, err error) {
	var head [requestHead]byte
	if _, err := io.ReadFull(from, head[:]); err != nil {
		return 0, nil, err
	}
	r = &Request{
		Function: Function(head[4]), Lanes: head[9], KeySize: head[10],
		Salt: make([]byte, head[11]), Password: make([]byte, binary.BigEndian.Uint16(head[12:])), // at most 64 KiB
	}
	first, second := r.costs()
	*first, *second = binary.BigEndian.Uint32(head[4:])&(1<<24-1), uint32(head[8])
	if err := r.check(); err != nil {
		return 0, nil, err
	}
	rest := make([]byte, len(r.Salt)+len(r.Password))
	if _, err := io.ReadFull(from, rest); err != nil {
		return 0, nil, io.ErrUnexpectedEOF
	}
	r.Salt, r.Password = rest[:len(r.Salt)], rest[len(r.Salt):]
	return binary.BigEndian.Uint32(head[:]), r, nil
}

// An answer on the wire, big endian: number 4, key size 1, key.
func appendAnswer(b []byte, number uint32, key []byte) []byte {
	b = binary.BigEndian.AppendUint32(b, number)
	b = append(b, byte(len(key)))
	return append(b, key...)
}

func readAnswer(from io.Reader) (number uint32, key []byte, err error) {
	var head [5]byte
	if _, err := io.ReadFull(from, head[:]); err != nil {
		return 0, nil, err
	}
	if head[4] > KeyMax {
		return 0, nil, fmt.Errorf("derive: an answer of %d bytes; at most %d", head[4], KeyMax)
	}
	key = make([]byte, head[4])
	_, err = io.ReadFull(from, key)
	return binary.BigEndian.Uint32(head[:]), key, err
}
