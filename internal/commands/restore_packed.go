package commands

import (
	"io"
	"strings"
)

// packings are the formats in which backups are commonly kept, with the bytes that tell them.
var packings = []struct {
	name, magic string
	offset      int
	unpack      string // writes the content to standard output
}{
	{"gzip", "\x1f\x8b", 0, "gzip -dc"},
	{"zstd", "\x28\xb5\x2f\xfd", 0, "zstd -dc"},
	{"xz", "\xfd7zXZ\x00", 0, "xz -dc"},
	{"bzip2", "BZh", 0, "bzip2 -dc"},
	{"lz4", "\x04\x22\x4d\x18", 0, "lz4 -dc"},
	{"zip", "PK\x03\x04", 0, "unzip -p"},
	{"tar", "ustar", 257, "tar -xOf"},
}

// refusePacked keeps a good backup from being called damaged.
func (r *restore) refusePacked(backup io.ReaderAt) error {
	front := make([]byte, 512)
	_, _ = backup.ReadAt(front, 0) // the restore reports a failure
	for _, p := range packings {
		if strings.HasPrefix(string(front[p.offset:]), p.magic) {
			return usage("%s is packed with %s; unpack it with `%s FILE > netbank.backup`, and restore that. Nothing was written", r.name(), p.name, p.unpack)
		}
	}
	return nil
}
