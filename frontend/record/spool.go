package record

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"io"
	"os"
	"slices"
)

// SpoolMemoryMax bounds the bytes of a pipe, and of an import's records, that are kept in memory. The rest goes to a
// temporary file.
const SpoolMemoryMax = 64 << 20

// spool holds bytes that are read more than once. They may be passwords, so its file has no name, and is encrypted with a
// key that only this process knows.
type spool struct {
	memoryMax int
	file      *os.File // nil until memoryMax is reached
	key       cipher.Block
	inFile    int64
	tail      []byte // follows the file's bytes
}

func newSpool() *spool { return &spool{memoryMax: SpoolMemoryMax} }

func (s *spool) size() int64 { return s.inFile + int64(len(s.tail)) }

func (s *spool) Write(p []byte) (int, error) {
	if len(s.tail)+len(p) > s.memoryMax {
		if err := s.flush(); err != nil {
			return 0, fmt.Errorf("a file of this size needs temporary space: %w; set TMPDIR to a folder with room, or split the file", err)
		}
	}
	if len(s.tail) > s.memoryMax/64 { // growing step by step would leave several times as much garbage
		s.tail = slices.Grow(s.tail, max(s.memoryMax-len(s.tail), 0))
	}
	s.tail = append(s.tail, p...)
	return len(p), nil
}

func (s *spool) flush() (err error) {
	if s.file == nil {
		var key [32]byte
		rand.Read(key[:])
		s.key, _ = aes.NewCipher(key[:]) // the size is right
		if s.file, err = os.CreateTemp("", "netbank-"); err != nil {
			return err
		}
		if err := os.Remove(s.file.Name()); err != nil {
			return err
		}
	}
	s.crypt(s.tail, s.inFile)
	_, err = s.file.Write(s.tail)
	s.inFile, s.tail = s.size(), s.tail[:0]
	return err
}

// crypt encrypts or decrypts the bytes at an offset, in counter mode.
func (s *spool) crypt(p []byte, offset int64) {
	var counter, skipped [aes.BlockSize]byte
	binary.BigEndian.PutUint64(counter[8:], uint64(offset/aes.BlockSize))
	stream := cipher.NewCTR(s.key, counter[:])
	stream.XORKeyStream(skipped[:], skipped[:offset%aes.BlockSize])
	stream.XORKeyStream(p, p)
}

func (s *spool) ReadAt(p []byte, offset int64) (n int, err error) {
	if offset < s.inFile {
		if n, err = s.file.ReadAt(p[:min(int64(len(p)), s.inFile-offset)], offset); err != nil {
			return 0, err
		}
		s.crypt(p[:n], offset)
	}
	if at := offset + int64(n) - s.inFile; at >= 0 && at < int64(len(s.tail)) {
		n += copy(p[n:], s.tail[at:])
	}
	if n < len(p) {
		return n, io.EOF
	}
	return n, nil
}

func (s *spool) close() {
	if s.tail = nil; s.file != nil {
		s.file.Close()
	}
}
