package config

import (
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"unicode"

	"netbank/frontend/ops"
	"netbank/internal/secretfile"
)

// tokenBytes is the number of random bytes in a token.
const tokenBytes = 32

// EnsureToken creates a token file that only its owner can read, unless the file exists. The file gets its name only
// when it is complete, so that processes that start together can share it and a crash leaves no half-written token.
func EnsureToken(path string) error {
	if _, err := os.Lstat(path); err == nil {
		return nil
	}
	token := make([]byte, tokenBytes)
	rand.Read(token)
	f, err := os.CreateTemp(filepath.Dir(path), ".token-*") // mode 0600
	if err != nil {
		return UncreatableToken(path, err)
	}
	defer os.Remove(f.Name())
	_, err = fmt.Fprintln(f, hex.EncodeToString(token))
	if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
		return fmt.Errorf("bank: token: %w", err)
	}
	if err := os.Link(f.Name(), path); err != nil && !errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("bank: token: %w", err)
	}
	return nil
}

// UncreatableToken explains how to make a token file that the node cannot create.
func UncreatableToken(path string, err error) error {
	return fmt.Errorf("bank: the token file %s does not exist and cannot be created (%w); create it with `openssl rand -hex 32 > %[1]s`, readable by its owner only", path, err)
}

// readLine reads the secret of an outgoing connection. An empty path or file has none.
func readLine(flag, path string) (string, error) {
	if path == "" {
		return "", nil
	}
	secret, err := secretfile.Read(path)
	if strings.ContainsFunc(secret, unicode.IsControl) {
		return "", FlagError(flag, secretfile.NoSecret(path))
	}
	return secret, FlagError(flag, err)
}

// ReadToken reads a token file. It refuses a file that other users can read.
func ReadToken(path string) (string, error) {
	token, err := secretfile.Read(path)
	if err != nil {
		return "", fmt.Errorf("bank: token: %w", err)
	}
	if len(token) < 2*tokenBytes {
		return "", fmt.Errorf("bank: the token in %s has only %d characters; delete the file and restart the node, which creates a new one", path, len(token))
	}
	return token, nil
}

// Tokens reads the tokens of the operator port.
func (c *Config) Tokens() (*ops.Tokens, error) {
	operator, err := TokenOf("--operator-token-file", c.OperatorTokenFile)
	if err != nil {
		return nil, err
	}
	support, err := TokenOf("--support-token-file", c.SupportTokenFile)
	if err != nil {
		return nil, err
	}
	all := ops.Tokens{Operator: operator, Support: support}
	return &all, all.Check()
}

// TokenOf reads the token file that a flag names; an empty path has no token.
func TokenOf(flag, path string) (string, error) {
	if path == "" {
		return "", nil
	}
	token, err := ReadToken(path)
	if err != nil {
		return "", fmt.Errorf("%s: %w", flag, err)
	}
	return token, nil
}
