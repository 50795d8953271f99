package audit

import (
	"bufio"
	"cmp"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"hash/maphash"
	"io"
	"os"
)

// paymentsInPart is how many payments Collect compares at once. Each takes about a kilobyte of memory meanwhile.
const paymentsInPart = 500_000

// PartsMax bounds Input.Parts.
const PartsMax = 256

// partition keeps in one part what must be compared with each other: a mandate's debits, a payment's refunds, and what the
// core and the clients say about these.
type partition struct {
	parts int
	seed  maphash.Seed
	// of has the part of each payment, by the hashes of its ID and its reference. Two equal hashes could only cause a finding,
	// not hide one.
	of map[uint64]uint8
}

// find returns the part of a payment or reference; for a mandate, or a name that the journal lacks, always the same one.
func (p *partition) find(name string) uint8 {
	hash := maphash.String(p.seed, name)
	if part, ok := p.of[hash]; ok {
		return part
	}
	return uint8(hash % uint64(p.parts))
}

// listedPayment is what decides the part of a payment. The journal lists a refund after its original.
type listedPayment struct {
	ID       string `json:"paymentId"`
	RRN      string `json:"rrn"`
	Mandate  string `json:"mandateId"`
	Original string `json:"originalId"`
}

func (p *partition) place(l *listedPayment) uint8 {
	id := maphash.String(p.seed, l.ID)
	part, twice := p.of[id]
	if !twice {
		part = p.find(cmp.Or(l.Mandate, l.Original, l.ID))
	}
	p.of[id], p.of[maphash.String(p.seed, l.RRN)] = part, part
	return part
}

type listedReference struct {
	Reference string `json:"reference"`
	Payment   string `json:"paymentId"`
}

// inParts calls compare with each part of the input. Payments and references wait in temporary files.
func inParts(in Input, compare func(Input) error) error {
	if in.Parts <= 1 {
		return compare(in)
	}
	if in.Parts > PartsMax {
		return fmt.Errorf("audit: %d parts; at most %d are possible", in.Parts, PartsMax)
	}
	p := partition{parts: in.Parts, seed: maphash.MakeSeed(), of: make(map[uint64]uint8)}
	payments, err := split(in.Payments, in.Parts, p.place)
	defer payments.close()
	if err != nil {
		return fmt.Errorf("audit: the journal's payments: %w", err)
	}
	references, err := split(in.References, in.Parts, func(l *listedReference) uint8 { return p.find(cmp.Or(l.Payment, l.Reference)) })
	defer references.close()
	if err != nil {
		return fmt.Errorf("audit: the core's references: %w", err)
	}
	told := deal(in.Told, func(t *Told) uint8 { return p.find(t.Payment) })
	requests := deal(in.Express.Requests, func(q *Request) uint8 { return p.find(q.Parent) })
	for i := range in.Parts {
		part := in
		part.Payments, part.References, part.Told, part.Express.Requests = payments[i], references[i], told(i), requests(i)
		if err := compare(part); err != nil {
			return err
		}
	}
	return nil
}

// deal returns a function that returns the members of one part, in their order.
func deal[T any](all []T, partOf func(*T) uint8) func(part int) []T {
	parts := make([]uint8, len(all))
	for i := range all {
		parts[i] = partOf(&all[i])
	}
	return func(part int) (some []T) {
		for i := range all {
			if int(parts[i]) == part {
				some = append(some, all[i])
			}
		}
		return some
	}
}

// scratchFiles are temporary files without names, so that an interrupted audit leaves nothing behind.
type scratchFiles []*os.File

func newScratchFiles(n int) (files scratchFiles, err error) {
	for range n {
		f, err := os.CreateTemp("", "netbank-audit-")
		if err == nil {
			files, err = append(files, f), os.Remove(f.Name())
		}
		if err != nil {
			return files, fmt.Errorf("%w; set TMPDIR to a directory with room", err)
		}
	}
	return files, nil
}

func (files scratchFiles) close() {
	for _, f := range files {
		f.Close()
	}
}

// split copies each JSON value to the file that partOf chooses, and rewinds the files. Close them even after an error.
func split[T any](from io.Reader, parts int, partOf func(*T) uint8) (scratchFiles, error) {
	files, err := newScratchFiles(parts)
	if err != nil {
		return files, err
	}
	writers := make([]*bufio.Writer, parts)
	for i, f := range files {
		writers[i] = bufio.NewWriterSize(f, 64<<10)
	}
	decoder := jsontext.NewDecoder(from)
	for n := 1; ; n++ {
		var v T
		text, err := decoder.ReadValue()
		if errors.Is(err, io.EOF) {
			break
		}
		if err == nil {
			err = json.Unmarshal(text, &v)
		}
		if err == nil {
			_, err = writers[partOf(&v)].Write(text)
		}
		if err != nil {
			return files, fmt.Errorf("line %d: %w", n, err)
		}
	}
	for i, f := range files {
		flushed := writers[i].Flush()
		if _, err := f.Seek(0, io.SeekStart); flushed != nil || err != nil {
			return files, cmp.Or(flushed, err)
		}
	}
	return files, nil
}
