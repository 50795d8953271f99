package record

import (
	"bytes"
	"cmp"
	"fmt"
	"hash/maphash"
	"io"
	"maps"
	"slices"
	"strconv"
	"unicode/utf8"
)

// Identity is what tells records apart.
type Identity struct {
	ID     uint64   // 0: not known, so the record is compared with none
	Holder string   // who has the ID. Whole records with one ID must agree in it
	Unique []string // values that only one ID may have, such as the user name
	// Aliases are names, such as IBANs, that several IDs may have if they agree in what each stands for.
	Aliases map[string]string
	Name    string // for Batch.Names; it is not compared
}

// Comparison says how the records of a file are compared.
type Comparison struct {
	// Identify returns a record's identity. It is told whether that is one row of a table, which an error rejects.
	Identify func(record []byte, row bool) (Identity, error)
	// Holder and Unique name those fields of Identity in messages; Alias and Meaning the keys and values of its Aliases.
	// Without a Holder, the file has no ids: Identify numbers the records, and messages do not speak of ids.
	Holder, Unique, Alias, Meaning string
}

// Batch is a whole file of records, ready to be imported: rows with the same id are joined, and records that contradict
// each other are rejected. Records are kept in a spool; comparing them takes 16 bytes of memory for each.
type Batch struct {
	Count    int // of the records that are not rejected
	Faults   Faults
	Warnings []string
	// Names has the first few different names in the file, by which an operator can see a wrong encoding. Those beyond ASCII
	// displace the others, which look the same in any.
	Names []string

	layout  *Layout
	spool   *spool
	dropped []bool // by entry: it is rejected, or is now part of another
	aliases int    // of all entries
	buffer  []byte
}

// ReadBatch reads all records, and keeps the first faultsKept faults. The caller closes the batch.
func ReadBatch(records *Records, c Comparison, faultsKept int) (*Batch, error) {
	b := &Batch{Faults: Faults{Keep: faultsKept}, layout: records.layout, spool: newSpool()}
	err := b.fill(records, c)
	if b.Warnings = records.table.warnings; len(b.dropped) == 0 {
		b.Warnings = append(b.Warnings, "the file is empty: it has no records")
	}
	if err == nil {
		err = b.compare(c, records.isTable())
	}
	if err != nil {
		b.Close()
		return nil, err
	}
	return b, nil
}

// Close frees the temporary file, if there is one.
func (b *Batch) Close() { b.spool.close() }

func (b *Batch) fill(records *Records, c Comparison) error {
	var last *entry // waits for adjacent rows
	for {
		r, err := records.Next()
		if err == io.EOF {
			return b.add(last)
		}
		if err != nil {
			return err
		}
		e := &entry{Place: r.Place, json: r.JSON}
		e.Identity, err = c.Identify(r.JSON, records.isTable())
		if err := cmp.Or(r.Err, err); err != nil {
			b.reject(e, err)
		} else {
			b.noteName(e.Name)
		}
		if records.isTable() && last != nil && e.ID != 0 && e.ID == last.ID {
			b.join(last, e, c)
			continue
		}
		if err := b.add(last); err != nil {
			return err
		}
		if last = e; len(b.dropped) == RecordsMax {
			return errTooManyRecords
		}
	}
}

// namesMax bounds Batch.Names.
const namesMax = 3

func (b *Batch) noteName(name string) {
	isASCII := func(text string) bool { return utf8.RuneCountInString(text) == len(text) }
	switch {
	case name == "" || slices.Contains(b.Names, name):
	case len(b.Names) < namesMax:
		b.Names = append(b.Names, name)
	case !isASCII(name):
		if i := slices.IndexFunc(b.Names, isASCII); i >= 0 {
			b.Names = append(slices.Delete(b.Names, i, i+1), name)
		}
	}
}

func (b *Batch) reject(e *entry, why error) {
	if !e.bad {
		e.bad = true
		b.Faults.Add(e.Place, why)
	}
}

// join adds a later row with the same id to a record.
func (b *Batch) join(record, row *entry, c Comparison) {
	if record.bad || row.bad {
		const format = "id %d is left out, because %v has the same id and is rejected"
		b.reject(record, fmt.Errorf(format, row.ID, row.Place))
		b.reject(row, fmt.Errorf(format, row.ID, record.Place))
		return
	}
	joined, differs := b.layout.join(record.json, row.json)
	switch {
	case differs != "":
		b.reject(record, conflict("id "+strconv.FormatUint(row.ID, 10), row.Place, differs))
		b.reject(row, conflict("id "+strconv.FormatUint(row.ID, 10), record.Place, differs))
	case len(joined) > RowBytesMax/4:
		b.reject(record, fmt.Errorf("id %d has too many rows, up to %v; check the column id", row.ID, row.Place))
	default:
		record.json = joined
		if record.Holder != row.Holder || !slices.Equal(record.Unique, row.Unique) || !maps.Equal(record.Aliases, row.Aliases) {
			record.Identity, _ = c.Identify(joined, false)
		}
	}
}

func conflict(what string, other Place, differs string) error {
	if differs != "" {
		differs = ", with another " + differs
	}
	return fmt.Errorf("%s is also on %v%s; neither is imported, so correct one of them", what, other, differs)
}

// compare finds the records that share an id or a unique value.
func (b *Batch) compare(c Comparison, rows bool) error {
	id := func(e *entry) string { return strconv.FormatUint(e.ID, 10) }
	ids := func(e *entry) []string { return []string{id(e)} }
	index := make([]indexed, 0, max(len(b.dropped), b.aliases))
	repeated := Faults{Keep: 1}
	err := b.groups(index, ids, func(id string, group entries) error {
		if rows {
			return b.joinAll(group, c)
		}
		first, last, agree, err := b.rejectUnlessSame(group, func(e *entry) string { return e.Holder }, "id "+id, c.Holder)
		if agree && !bytes.Equal(first.json, last.json) {
			repeated.Add(first.Place, fmt.Errorf("id %s is on %v again, which replaces this one", id, last.Place))
		}
		return err
	})
	if err != nil {
		return err
	}
	if b.Warnings = append(b.Warnings, repeated.Texts()...); repeated.Count > 1 {
		b.Warnings = append(b.Warnings, fmt.Sprintf("%d ids in all are repeated; the last record of each counts", repeated.Count))
	}
	differs := "id"
	if c.Holder == "" {
		differs = ""
	}
	err = b.groups(index, func(e *entry) []string { return e.Unique }, func(_ string, group entries) error {
		_, _, _, err := b.rejectUnlessSame(group, id, "the "+c.Unique, differs)
		return err
	})
	if err != nil || b.aliases == 0 {
		return err
	}
	return b.groups(index, func(e *entry) []string { return slices.Collect(maps.Keys(e.Aliases)) }, func(alias string, group entries) error {
		_, _, _, err := b.rejectUnlessSame(group, func(e *entry) string { return e.Aliases[alias] }, "the "+c.Alias, c.Meaning)
		return err
	})
}

// joinAll replaces rows that are not adjacent by their record.
func (b *Batch) joinAll(group entries, c Comparison) error {
	var record *entry
	err := group(func(e *entry) {
		if b.drop(e); record == nil {
			record = e
		} else {
			b.join(record, e, c)
		}
	})
	if err != nil {
		return err
	}
	return b.add(record)
}

// rejectUnlessSame rejects all records of a group, unless they agree in a property.
func (b *Batch) rejectUnlessSame(group entries, property func(*entry) string, what, name string) (first, last *entry, agree bool, err error) {
	var other *entry
	err = group(func(e *entry) {
		if first, last = cmp.Or(first, e), e; other == nil && property(e) != property(first) {
			other = e
		}
	})
	if err != nil || other == nil {
		return first, last, err == nil, err
	}
	return first, last, false, group(func(e *entry) {
		opponent := first
		if property(e) == property(first) {
			opponent = other
		}
		if b.live(e) {
			b.reject(e, conflict(what, opponent.Place, name))
			b.drop(e)
		}
	})
}

// indexed has no pointers, so that millions cost the garbage collector nothing.
type indexed struct {
	hash   uint64
	offset int64
}

// entries calls a function for each entry of a group, in the order of the spool. A group may be too large for memory.
type entries func(func(*entry)) error

// groups calls f for each key that several entries have. It uses the memory of index.
func (b *Batch) groups(index []indexed, keys func(*entry) []string, f func(key string, group entries) error) error {
	seed := maphash.MakeSeed()
	err := b.scan(func(e *entry, offset int64) error {
		if e.ID != 0 && (e.bad || b.live(e)) {
			for _, key := range keys(e) {
				index = append(index, indexed{maphash.String(seed, key), offset})
			}
		}
		return nil
	})
	slices.SortFunc(index, func(x, y indexed) int { return cmp.Or(cmp.Compare(x.hash, y.hash), cmp.Compare(x.offset, y.offset)) })
	for n := 0; len(index) > 0 && err == nil; index = index[n:] {
		for n = 1; n < len(index) && index[n].hash == index[0].hash; {
			n++
		}
		if n > 1 {
			err = b.splitByKey(index[:n], seed, keys, f)
		}
	}
	return err
}

// splitByKey calls f for each key that several of the entries with one hash have. Different keys with one hash are rare, but
// among millions they occur.
func (b *Batch) splitByKey(same []indexed, seed maphash.Seed, keys func(*entry) []string, f func(string, entries) error) error {
	counts := map[string]int{}
	var kept []*entry // all of a small group, which are then read only once
	each := func(visit func(*entry)) error {
		for i, at := range same {
			if i < len(kept) {
				visit(kept[i])
				continue
			}
			e, _, err := readEntry(io.NewSectionReader(b.spool, at.offset, b.spool.size()))
			if err != nil {
				return err
			}
			if i < 64 {
				kept = append(kept, e)
			}
			visit(e)
		}
		return nil
	}
	err := each(func(e *entry) {
		for _, key := range keys(e) {
			if maphash.String(seed, key) == same[0].hash {
				counts[key]++
			}
		}
	})
	for key, count := range counts {
		if count > 1 && err == nil {
			err = f(key, func(visit func(*entry)) error {
				return each(func(e *entry) {
					if slices.Contains(keys(e), key) {
						visit(e)
					}
				})
			})
		}
	}
	return err
}

func (b *Batch) live(e *entry) bool { return !b.dropped[e.number] }

func (b *Batch) drop(e *entry) {
	if b.live(e) {
		b.dropped[e.number] = true
		b.Count--
	}
}

// Each calls f for each record that is not rejected, in the same order at every call.
func (b *Batch) Each(f func(at Place, json []byte) error) error {
	return b.scan(func(e *entry, _ int64) error {
		if !b.live(e) {
			return nil
		}
		return f(e.Place, e.json)
	})
}
