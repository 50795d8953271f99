package archive

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/klauspost/compress/s2"
	"github.com/minio/sio"
	"google.golang.org/protobuf/encoding/protowire"

	"netbank/cluster/journal"
	"netbank/cluster/replica"
)

// A part is one file:
//
//	line  "netbank archive 1 KEY\n", with the id of the key-encryption key
//	key   a random key of 32 bytes, sealed under the key-encryption key for the line and the part's name (60 bytes)
//	body  encrypted under that key with AES-256-GCM, in packages of 64 KiB (DARE 2.0)
//
// So a part that was changed, cut short or given another name does not open. The body of a snapshot is a backup. Other
// bodies are compressed with S2.
const (
	partMagic      = "netbank archive "
	partFormat     = "1"
	keyIDBytes     = 16
	lineBytes      = len(partMagic+partFormat+" \n") + keyIDBytes
	dataKeyBytes   = 32
	sealedKeyBytes = 12 + dataKeyBytes + 16

	// PartBytesMax is the size after which a part of the log or of the events gets no further entry.
	PartBytesMax = 4 << 20
	// bodyBytesMax leaves room for the last entry.
	bodyBytesMax = 2 * PartBytesMax
)

// ErrDamaged means that a part of the archive is damaged or missing. The message names it.
var ErrDamaged = errors.New("the archive is damaged")

func (a *Archive) damaged(name string, why error) error {
	return fmt.Errorf("%w: %s: %w", ErrDamaged, a.path(name), why)
}

func cipherOf(key []byte) sio.Config {
	return sio.Config{MinVersion: sio.Version20, MaxVersion: sio.Version20, CipherSuites: []byte{sio.AES_GCM}, Key: key}
}

// encrypt returns a part and its size. keyID is the one in its name.
func (a *Archive) encrypt(name, keyID string, body io.Reader, size int64) (io.Reader, int64, error) {
	key := make([]byte, dataKeyBytes)
	rand.Read(key)
	line := partMagic + partFormat + " " + keyID + "\n"
	front := append([]byte(line), a.key.Seal(line+name, key)...)
	if a.key.Seals() != keyID {
		return nil, 0, errors.New("the key-encryption key has just been replaced")
	}
	encrypted, err := sio.EncryptReader(body, cipherOf(key))
	encryptedSize, tooLarge := sio.EncryptedSize(uint64(size))
	return io.MultiReader(bytes.NewReader(front), encrypted), int64(len(front)) + int64(encryptedSize), errors.Join(err, tooLarge)
}

// decrypt writes the body of a part. It writes only what is authentic, but only the absence of an error says that it is all.
func (a *Archive) decrypt(name string, to io.Writer, from io.Reader) error {
	front := make([]byte, lineBytes+sealedKeyBytes)
	if _, err := io.ReadFull(from, front); err != nil || !bytes.HasPrefix(front, []byte(partMagic)) {
		return a.damaged(name, errors.New("it does not begin like a part"))
	}
	line := string(front[:lineBytes])
	if line[len(partMagic):][:2] != partFormat+" " {
		return a.damaged(name, errors.New("its format is unknown; if a newer netbank wrote it, run that version"))
	}
	key, err := a.key.Open(line+name, front[lineBytes:])
	if id := line[lineBytes-1-keyIDBytes : lineBytes-1]; err != nil && !slices.Contains(a.key.IDs(), id) {
		return fmt.Errorf("%s is encrypted under key %q, which is not in the key file; add that key's line to --kek-file", a.path(name), id)
	}
	if err != nil {
		return a.damaged(name, errors.New("its beginning was changed, or it was written under another name"))
	}
	_, err = sio.Decrypt(to, from, cipherOf(key))
	if errors.As(err, new(sio.Error)) {
		return a.damaged(name, fmt.Errorf("it was changed or cut short (%w)", err))
	}
	return err
}

// putPart writes a part of the log or of the events.
func (a *Archive) putPart(ctx context.Context, p part, body []byte) error {
	if _, err := a.admit(ctx, generationOf(p.stream).journal); err != nil {
		return err
	}
	//lint:ignore SA1019 S2 is part of the archive's format.
	body = s2.Encode(nil, body)
	encrypted, size, err := a.encrypt(p.name(), p.key, bytes.NewReader(body), int64(len(body)))
	if err != nil {
		return err
	}
	text := bytes.NewBuffer(make([]byte, 0, size+bytes.MinRead))
	if _, err := text.ReadFrom(encrypted); err != nil {
		return err
	}
	return a.put(ctx, p.name(), text.Bytes())
}

// getPart returns the body of a part of the log or of the events.
func (a *Archive) getPart(ctx context.Context, p part) ([]byte, error) {
	text, err := a.get(ctx, p.name(), 2*bodyBytesMax)
	if err != nil {
		return nil, err
	}
	var packed bytes.Buffer
	if err := a.decrypt(p.name(), &packed, bytes.NewReader(text)); err != nil {
		return nil, err
	}
	if size, err := s2.DecodedLen(packed.Bytes()); err == nil && size <= bodyBytesMax {
		if body, err := s2.Decode(nil, packed.Bytes()); err == nil {
			return body, nil
		}
	}
	return nil, a.damaged(p.name(), errors.New("it cannot be unpacked"))
}

// appendEntry adds an entry to the body of a part of the log: its term, its length and its bytes. The part's name gives the index.
func appendEntry(body []byte, e replica.LogEntry) []byte {
	return protowire.AppendBytes(protowire.AppendVarint(body, e.Term), e.Data)
}

// parseEntries returns the entries of a body, which must be exactly first to last.
func parseEntries(body []byte, first, last uint64) (entries []replica.LogEntry, err error) {
	for len(body) > 0 {
		term, n := protowire.ConsumeVarint(body)
		data, m := protowire.ConsumeBytes(body[max(n, 0):])
		if n < 0 || m < 0 {
			return nil, errors.New("its last entry is incomplete")
		}
		entries, body = append(entries, replica.LogEntry{Index: first + uint64(len(entries)), Term: term, Data: data}), body[n+m:]
	}
	if len(entries) == 0 || entries[len(entries)-1].Index != last {
		return nil, fmt.Errorf("it has %d entries", len(entries))
	}
	return entries, nil
}

// stampOf returns Batch.stamp_ms of an entry without decoding its commands, or 0 if it has none.
func stampOf(entry []byte) journal.Millis {
	const stampField = 3
	for len(entry) > 0 {
		field, kind, n := protowire.ConsumeField(entry)
		if n < 0 {
			break
		}
		if field == stampField && kind == protowire.VarintType {
			stamp, _ := protowire.ConsumeVarint(entry[protowire.SizeTag(field):])
			return journal.Millis(stamp)
		}
		entry = entry[n:]
	}
	return 0
}
