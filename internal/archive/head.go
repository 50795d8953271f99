package archive

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"

	"netbank/cluster/journal"
	"netbank/cluster/replica"
)

// head says how far a generation's log has been written. Without it, nobody could tell that the last parts are missing. The
// one with the highest Index, and then the latest At, counts. It holds nothing secret: a line of JSON, after its CRC-32.
type head struct {
	Index uint64         `json:"index"`             // the last entry in the archive
	Sum   uint32         `json:"sum,omitempty"`     // sumOf that entry; 0: unknown
	Stamp journal.Millis `json:"stampMs"`           // the journal's time after it
	Needs uint64         `json:"needs,omitempty"`   // a restore does not get there before a snapshot has this entry
	Reach journal.Millis `json:"reachMs,omitempty"` // a restore has all that was committed until then, which is later than Stamp in an idle bank
	At    journal.Millis `json:"atMs"`              // when it was written
	Keys  []string       `json:"keys,omitempty"`    // presentKeys at that time
	MACs  []string       `json:"macs,omitempty"`    // headMACs
}

const (
	headBytesMax = 4096
	// headsKept is how many heads stay, so that a reader still finds the one that it has listed.
	headsKept = 16
	// headsListed is less, so that a list ends before the delete markers of a bucket with versions.
	headsListed = 8
	// headsRemovedMax is one page of a list, and more than are written between two removals.
	headsRemovedMax = 1000
)

func sumOf(e replica.LogEntry) uint32 {
	return crc32.Update(crc32.ChecksumIEEE(e.Data), crc32.IEEETable, binary.BigEndian.AppendUint64(nil, e.Term))
}

func headLine(text []byte) []byte {
	return fmt.Appendf(nil, "%08x %s\n", crc32.ChecksumIEEE(text), text)
}

// name counts down. S3 lists in ascending order only, and the newest head must be found at once even if none can be deleted.
func (h head) name() string { return fmt.Sprintf("%016x-%016x", ^h.Index, ^uint64(h.At)) }

func (g generation) headFile(h head) string { return g.file(headsName + "/" + h.name()) }

// headMACs prove that a holder of the key has written a head of this name, and so was running at its time.
func (a *Archive) headMACs(g generation, h head) []string {
	return a.macs("netbank archive head " + g.headFile(h))
}

// heads lists heads, newest first, with what their names tell.
func (a *Archive) heads(ctx context.Context, g generation, only listRange) (all []head, err error) {
	objects, err := a.objects(ctx, g.file(headsName), only)
	for _, o := range objects {
		var index, at uint64
		_, _ = fmt.Sscanf(o.name, "%x-%x", &index, &at)
		if h := (head{Index: ^index, At: journal.Millis(^at)}); h.name() == o.name {
			all = append(all, h)
		}
	}
	return all, err
}

func (a *Archive) putHead(ctx context.Context, g generation, h head) error {
	h.MACs = a.headMACs(g, h)
	text, err := json.Marshal(h)
	if err != nil {
		return err
	}
	return a.put(ctx, g.headFile(h), headLine(text))
}

// getHead returns the newest head, whichever version wrote it. With ErrDamaged, it returns what the name tells.
func (a *Archive) getHead(ctx context.Context, g generation) (head, error) {
	legacy, legacyErr := a.readHead(ctx, g.file(legacyHeadName), head{})
	if legacyErr != nil && !errors.Is(legacyErr, fs.ErrNotExist) && !errors.Is(legacyErr, ErrDamaged) {
		return head{}, legacyErr
	}
	for gone := ""; ; {
		all, err := a.heads(ctx, g, listRange{count: headsListed})
		if err != nil || len(all) == 0 || legacy.name() < all[0].name() {
			return legacy, cmp.Or(err, legacyErr)
		}
		name := g.headFile(all[0])
		if h, err := a.readHead(ctx, name, all[0]); !errors.Is(err, fs.ErrNotExist) || name == gone {
			return h, err
		}
		gone = name // newer ones have replaced it
	}
}

func (a *Archive) readHead(ctx context.Context, name string, listed head) (h head, err error) {
	line, err := a.get(ctx, name, headBytesMax)
	if err != nil {
		return h, err
	}
	_, text, _ := bytes.Cut(bytes.TrimSuffix(line, []byte("\n")), []byte(" "))
	if !bytes.Equal(line, headLine(text)) || json.Unmarshal(text, &h) != nil {
		return listed, a.damaged(name, errors.New("its checksum does not match; it only tells whether the last parts are missing, so remove it to go on"))
	}
	return h, nil
}

// removeHeads removes the heads before an entry, except for the newest of them.
func (a *Archive) removeHeads(ctx context.Context, g generation, before uint64) error {
	all, err := a.heads(ctx, g, listRange{after: head{Index: before}.name(), count: headsRemovedMax})
	var names []string
	for _, h := range all[min(headsKept, len(all)):] {
		names = append(names, g.headFile(h))
	}
	return cmp.Or(err, a.remove(ctx, names...))
}
