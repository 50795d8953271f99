// Package secretfile reads the files with tokens, passwords, keys and certificates, also with a byte order mark, and
// recognises what a failed template or an interrupted write leaves in them. No error quotes a file's content.
package secretfile

import (
	"bytes"
	"crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strings"
	"syscall"

	"netbank/internal/textfile"
)

// BytesMax is the greatest size of a file with a secret.
const BytesMax = 64 << 10

// Check is kek.CheckSecret.
func Check(path string, info fs.FileInfo) error {
	others := fs.FileMode(0o077)
	if owner, ok := info.Sys().(*syscall.Stat_t); ok && owner.Uid == 0 {
		others = 0o037
	}
	switch {
	case info.IsDir(): // which nobody should be told to close with chmod
		return fmt.Errorf("%s is a directory; name the file in it", path)
	case info.Mode().Perm()&others != 0:
		return fmt.Errorf("%s can be read by other users (mode %04o); run `chmod 600 %s`", path, info.Mode().Perm(), path)
	}
	return nil
}

// Read returns the Text of a file that passes Check, without the white space around it.
func Read(path string) (string, error) {
	info, err := os.Stat(path)
	if err != nil {
		return "", err
	}
	if err := Check(path, info); err != nil {
		return "", err
	}
	if info.Size() > BytesMax {
		return "", fmt.Errorf("%s has %d bytes, but a secret has at most %d; check that it is the right file", path, info.Size(), BytesMax)
	}
	text, err := Text(path)
	return string(bytes.TrimSpace(text)), err
}

// Text returns the content of a file, decoded if it begins with a byte order mark. Other bytes keep their value, because a secret
// need not be UTF-8.
func Text(path string) ([]byte, error) {
	content, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	text := textfile.Decode(content)
	if bytes.HasSuffix(text, []byte("\ufffd")) { // half a character of UTF-16
		return nil, halfWritten(path)
	}
	if at := innerMark.FindIndex(text); at != nil {
		line := 1 + bytes.Count(text[:at[1]], []byte("\n"))
		return nil, fmt.Errorf("%s has a byte order mark on line %d, as when files are joined; save each in UTF-8 without one, and join them again", path, line)
	}
	return text, nil
}

// innerMark matches where a PEM decoder would skip a certificate or key without a word.
var innerMark = regexp.MustCompile(`(?m)^\s*\x{feff}`)

// KeyPair is tls.LoadX509KeyPair with Text.
func KeyPair(certFile, keyFile string) (tls.Certificate, error) {
	cert, err := Text(certFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := Text(keyFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(cert, key)
}

// placeholder matches a line outside comments in which a whole word or field is a template's expression, or its word for a missing
// value. A real secret may contain the same characters among others.
var placeholder = regexp.MustCompile(`(?m)^(?:[^#;\n].*[\s:=])?["']?(?:` +
	`\{\{.*\}\}|\{\{-? .*|\{%.*%\}|<%.*%>|\$\{[A-Za-z_].*\}|\$\([A-Z_0-9]+\)|\$[A-Z]+(?:_[A-Z0-9]+)+|%[A-Z_]+%|` + // not rendered
	`<no value>|<nil>|%!s\(<nil>\)|null|None|undefined|""|''` + // rendered without a value
	`)["']?(?:[\s:]|$)`)

// CheckReplacement returns why the Text next must not replace the one in use; nil: it may. It objects only to what is new, because
// a secret that a node has started with may look like anything.
func CheckReplacement(path, inUse, next string) error {
	oneLine := func(text string) bool { return !strings.ContainsAny(strings.TrimSpace(text), "\n\x00") }
	isNew := func(found string) bool { return !strings.Contains(inUse, strings.TrimSpace(found)) }
	cutShort := strings.HasSuffix(inUse, "\n") && !strings.HasSuffix(next, "\n") && strings.HasPrefix(inUse, next)
	switch secret := strings.TrimSpace(next); {
	case secret == strings.TrimSpace(inUse):
	case secret == "", oneLine(inUse) && !oneLine(next):
		return NoSecret(path)
	case slices.ContainsFunc(placeholder.FindAllString(next, -1), isNew):
		return fmt.Errorf("%s holds a template's placeholder in place of a secret; check the template and the program that renders it", path)
	case cutShort:
		return halfWritten(path)
	}
	return nil
}

// NoSecret is the error of a file that should hold a secret of one line.
func NoSecret(path string) error {
	return errors.New(path + " is empty, or is not one line of text; write only the secret into it")
}

func halfWritten(path string) error {
	return errors.New(path + " is only half written; write the whole secret into it, with a line break at the end")
}
