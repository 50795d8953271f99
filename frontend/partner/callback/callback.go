// Package callback decides to which of a partner's addresses the bank may send a customer or a webhook: to registered
// addresses, and to addresses below them. It accepts only a part of the syntax of RFC 3986, so that no two parsers
// (ours, a browser's, that of the partner's framework) can read the same address differently.
package callback

import (
	"errors"
	"fmt"
	"net/netip"
	"strconv"
	"strings"
)

// LengthMax is the length of the longest address, in bytes.
const LengthMax = 1024

// Errors of Parse and Registered.Check. ErrSyntax is wrapped with the reason.
var (
	// ErrSyntax means that the text is not an absolute address, or that it uses syntax that is not accepted.
	ErrSyntax = errors.New("callback: not an acceptable address")
	// ErrNotRegistered means that the address is acceptable, but that no registered address of the partner covers it.
	ErrNotRegistered = errors.New("callback: not registered for this partner; register it with the bank, or use a registered address or a path below one")
)

// Address is a parsed address. Addresses with equal Scheme, Host and Port have the same origin (RFC 6454).
type Address struct {
	Scheme string // https, or http for a loopback host
	Host   string // lower case; an IPv6 address keeps its brackets
	Port   uint16 // 443 or 80 if the text has none; in a registered Address, 0 covers every port, and no text gives that
	Path   string // starts with a slash
}

// Parse reads an absolute address: visible ASCII of at most LengthMax bytes. The scheme must be https; http is accepted
// only for localhost, 127.0.0.0/8 and ::1. Parse refuses user names, fragments, and paths with dot segments, empty
// segments, backslashes, or percent-encoded slashes, backslashes, percent signs and control characters. It accepts any
// query.
func Parse(text string) (Address, error) {
	var a Address
	if len(text) == 0 || len(text) > LengthMax {
		return a, fmt.Errorf("%w: it has %d bytes; 1 to %d are allowed", ErrSyntax, len(text), LengthMax)
	}
	for i := 0; i < len(text); i++ {
		if c := text[i]; c == '#' {
			return a, fmt.Errorf("%w: it must not have a fragment (the # at byte %d); leave that part out, or move it into the query", ErrSyntax, i+1)
		} else if c <= ' ' || c >= 0x7f || strings.IndexByte("\"<>\\^`{|}", c) >= 0 {
			return a, fmt.Errorf("%w: the character at byte %d is not allowed; leave it out or percent-encode it", ErrSyntax, i+1)
		}
	}
	scheme, rest, ok := strings.Cut(text, "://")
	if a.Scheme = strings.ToLower(scheme); !ok || (a.Scheme != "https" && a.Scheme != "http") {
		return a, fmt.Errorf("%w: it must start with https://", ErrSyntax)
	}
	authority, tail := rest, ""
	if i := strings.IndexAny(rest, "/?"); i >= 0 {
		authority, tail = rest[:i], rest[i:]
	}
	if err := a.readAuthority(authority); err != nil {
		return a, err
	}
	a.Path, _, _ = strings.Cut(tail, "?")
	if a.Path == "" {
		a.Path = "/"
	}
	return a, checkPath(a.Path)
}

func (a *Address) readAuthority(authority string) error {
	if strings.ContainsRune(authority, '@') {
		return fmt.Errorf("%w: it must not contain a user name or password", ErrSyntax)
	}
	host, port := authority, ""
	if i := strings.LastIndexByte(authority, ':'); i > strings.LastIndexByte(authority, ']') {
		if host, port = authority[:i], authority[i+1:]; port == "" {
			return fmt.Errorf("%w: the port after the colon is missing", ErrSyntax)
		}
	}
	a.Host = strings.ToLower(host)
	if !soundHost(a.Host) {
		return fmt.Errorf("%w: the host must be a name of letters, digits, hyphens and dots, or an IP address", ErrSyntax)
	}
	a.Port = 443
	if a.Scheme == "http" {
		a.Port = 80
		if !a.Loopback() {
			return fmt.Errorf("%w: http is for loopback hosts only; use https", ErrSyntax)
		}
	}
	if port != "" {
		n, err := strconv.ParseUint(port, 10, 16)
		if err != nil || n == 0 || port[0] == '0' {
			return fmt.Errorf("%w: the port must be 1 to 65535", ErrSyntax)
		}
		a.Port = uint16(n)
	}
	return nil
}

func soundHost(host string) bool {
	if inner, ok := strings.CutPrefix(host, "["); ok {
		inner, ok = strings.CutSuffix(inner, "]")
		ip, err := netip.ParseAddr(inner)
		return ok && err == nil && ip.Is6() && ip.Zone() == ""
	}
	if host == "" || len(host) > 253 || host[0] == '.' || host[0] == '-' {
		return false
	}
	for i := 0; i < len(host); i++ {
		c := host[i]
		if (c < 'a' || c > 'z') && (c < '0' || c > '9') && c != '-' && c != '.' {
			return false
		}
	}
	last := host[strings.LastIndexByte(host, '.')+1:]
	if last == "" {
		return false
	}
	// To browsers, a name whose last label is a number is an IPv4 address (WHATWG URL, "ends in a number"), even in
	// forms such as 0x7f.1. Only the plain dotted form is accepted.
	if last[0] >= '0' && last[0] <= '9' {
		ip, err := netip.ParseAddr(host)
		return err == nil && ip.Is4()
	}
	return true
}

func checkPath(path string) error {
	for segment := range strings.SplitSeq(path[1:], "/") {
		plain, err := decodeDots(segment)
		switch {
		case err != nil:
			return err
		case plain == "." || plain == "..":
			return fmt.Errorf(`%w: the path must not contain "." or ".." as a segment`, ErrSyntax)
		}
	}
	if strings.Contains(path, "//") {
		return fmt.Errorf("%w: the path must not contain an empty segment (//)", ErrSyntax)
	}
	return nil
}

// decodeDots decodes a segment's percent-encoding, so that %2e becomes a dot. It refuses encoded separators.
func decodeDots(segment string) (string, error) {
	if strings.IndexByte(segment, '%') < 0 {
		return segment, nil
	}
	var plain strings.Builder
	for i := 0; i < len(segment); i++ {
		if segment[i] != '%' {
			plain.WriteByte(segment[i])
			continue
		}
		if i+2 >= len(segment) {
			return "", fmt.Errorf("%w: a percent sign needs two hexadecimal digits", ErrSyntax)
		}
		code, err := strconv.ParseUint(segment[i+1:i+3], 16, 8)
		if err != nil {
			return "", fmt.Errorf("%w: a percent sign needs two hexadecimal digits", ErrSyntax)
		}
		// %25 is refused too: if a program behind the bank decodes the path twice, %252e becomes a dot.
		if code < ' ' || code == 0x7f || code == '/' || code == '\\' || code == '%' {
			return "", fmt.Errorf("%w: the path must not contain a percent-encoded slash, backslash, percent sign or control character", ErrSyntax)
		}
		plain.WriteByte(byte(code))
		i += 2
	}
	return plain.String(), nil
}

// Loopback reports whether the host is this machine. It looks at the name only and does not resolve it.
func (a Address) Loopback() bool {
	if a.Host == "localhost" {
		return true
	}
	ip, err := netip.ParseAddr(strings.Trim(a.Host, "[]"))
	return err == nil && ip.Unmap().IsLoopback()
}

// Covers reports whether other has the same origin as a, and a path that is equal to a's or continues it at a slash.
func (a Address) Covers(other Address) bool {
	if a.Scheme != other.Scheme || a.Host != other.Host || a.Port != other.Port && a.Port != 0 {
		return false
	}
	rest, ok := strings.CutPrefix(other.Path, a.Path)
	return ok && (rest == "" || rest[0] == '/' || strings.HasSuffix(a.Path, "/"))
}

// Registered holds the addresses that a partner has registered for one purpose.
type Registered []Address

// ParseAll reads registered addresses. It leaves out those that are not acceptable, and returns an error that joins one
// for each of them.
func ParseAll(texts []string) (Registered, error) {
	all := make(Registered, 0, len(texts))
	var errs []error
	for i, text := range texts {
		a, err := Parse(text)
		if err != nil {
			errs = append(errs, fmt.Errorf("registered address %d: %w", i+1, err))
			continue
		}
		all = append(all, a)
	}
	return all, errors.Join(errs...)
}

// Check returns nil if a registered address covers text, and otherwise ErrSyntax or ErrNotRegistered.
func (r Registered) Check(text string) error {
	a, err := Parse(text)
	if err != nil {
		return err
	}
	for _, registered := range r {
		if registered.Covers(a) {
			return nil
		}
	}
	return ErrNotRegistered
}
