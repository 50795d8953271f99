package session

import (
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"

	"netbank/session/derive"
)

// importedSizeMax bounds an imported hash, in bytes.
const importedSizeMax = 512

// The least costs of imported hashes. They admit what libraries wrote by default ten years ago, and not Cheap.
const (
	argon2WorkMin       = 1024 // KiB times passes
	pbkdf2IterationsMin = 1000 // RFC 8018, section 4.2
	scryptWorkMin       = 1024 // N times r times p
)

// scheme says how another system has made a hash. The zero value is argon2id.
type scheme struct {
	function  derive.Function
	rounds    uint32
	blockSize uint32
	hexSHA256 bool // the function was given the password's SHA-256 in hexadecimal
}

// spelling is one way in which systems write a hash. The pattern's groups are named: m, t and p for argon2; rounds; ln
// (the logarithm of rounds), r and p for scrypt, or all three packed; sha for PBKDF2; salt; and digest.
type spelling struct {
	pattern      *regexp.Regexp
	function     derive.Function
	salt, digest func(string) ([]byte, error)
}

func spelled(function derive.Function, pattern string, salt, digest func(string) ([]byte, error)) spelling {
	// #name# stands for a named group: a number, unless it is the salt or the digest.
	pattern = strings.NewReplacer("#salt#", `(?P<salt>[^$\s]+)`, "#digest#", `(?P<digest>[^$\s]+)`).Replace(pattern)
	pattern = regexp.MustCompile(`#(\w+)#`).ReplaceAllString(pattern, `(?P<$1>\d{1,10})`)
	return spelling{regexp.MustCompile("^" + pattern + "$"), function, salt, digest}
}

const argon2Rest = `\$v=19\$m=#m#,(?:t=#t#,p=#p#|p=#p#,t=#t#)\$#salt#\$#digest#`

var spellings = []spelling{
	// PHC, or Django's wrapper around it.
	spelled(derive.Argon2id, `(?:argon2)?\$argon2id`+argon2Rest, anyBase64, anyBase64),
	spelled(derive.Argon2i, `(?:argon2)?\$argon2i`+argon2Rest, anyBase64, anyBase64),
	spelled(derive.Bcrypt, `(?:bcrypt(?P<prehash>_sha256)?\$)?\$2[aby]\$#rounds#\$(?P<salt>\S{22})(?P<digest>\S{31})`, bcryptBase64.DecodeString, bcryptBase64.DecodeString),
	// PHC and passlib, OpenLDAP, Django, Werkzeug.
	spelled(derive.PBKDF2SHA1, `\$pbkdf2(?:-sha(?P<sha>1|256|512))?\$(?:i=)?#rounds#(?:,l=\d+)?\$#salt#\$#digest#`, anyBase64, anyBase64),
	spelled(derive.PBKDF2SHA1, `\{PBKDF2(?:-SHA(?P<sha>1|256|512))?\}#rounds#\$#salt#\$#digest#`, anyBase64, anyBase64),
	spelled(derive.PBKDF2SHA1, `pbkdf2_sha(?P<sha>1|256|512)\$#rounds#\$#salt#\$#digest#`, literal, anyBase64),
	spelled(derive.PBKDF2SHA1, `pbkdf2:sha(?P<sha>1|256|512):#rounds#\$#salt#\$#digest#`, literal, hex.DecodeString),
	// PHC and passlib, Django, Werkzeug, Spring Security.
	spelled(derive.Scrypt, `\$scrypt\$(?:ln=#ln#|[nN]=#rounds#),r=#r#,p=#p#\$#salt#\$#digest#`, anyBase64, anyBase64),
	spelled(derive.Scrypt, `scrypt\$#rounds#\$#salt#\$#r#\$#p#\$#digest#`, literal, anyBase64),
	spelled(derive.Scrypt, `scrypt:#rounds#:#r#:#p#\$#salt#\$#digest#`, literal, hex.DecodeString),
	spelled(derive.Scrypt, `(?:\$s0)?\$(?P<packed>[0-9a-f]{5,6})\$#salt#\$#digest#`, anyBase64, anyBase64),
}

// label is what Spring Security and LDAP directories put before a hash that says itself what it is.
var label = regexp.MustCompile(`^(?i)\{(?:bcrypt|blf-crypt|crypt|scrypt|argon2|argon2id?)(?:@\w+)?\}`)

var bcryptBase64 = base64.NewEncoding("./ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789").WithPadding(base64.NoPadding)

// otherAlphabets turns passlib's base64, and that for URLs, into the standard one.
var otherAlphabets = strings.NewReplacer(".", "+", "-", "+", "_", "/")

func anyBase64(text string) ([]byte, error) {
	return base64.RawStdEncoding.DecodeString(otherAlphabets.Replace(strings.TrimRight(text, "=")))
}

func literal(text string) ([]byte, error) { return []byte(text), nil }

// refusedHashes tell operators what they have given. The first match counts.
var refusedHashes = []struct {
	pattern *regexp.Regexp
	why     string
}{
	{regexp.MustCompile(`^(?i)(\$(1|5|6|7|y|gy|apr1|md5|sha1|P|H|S)[$,]|crypt\$)`), "MD5-crypt, SHA-crypt, yescrypt and phpass are not supported"},
	{
		regexp.MustCompile(`^(?i)([0-9a-f]{32,128}$|(unsalted_)?(md5|sha1|sha256|sha512)\$|\{(s?md[45]|s?sha-?\d*|ldap)\})`),
		"it looks like MD5 or SHA, which are too fast to protect a password, or like a key without its parameters",
	},
	{regexp.MustCompile(`^(?i)\{pbkdf2(@\w+)?\}[^$]*$`), "Spring's {pbkdf2} does not say its parameters, so write it as $pbkdf2-sha256$i=…$salt$hash"},
	{regexp.MustCompile(`^(?i)\{noop\}`), "it is a password, not a hash"},
	{regexp.MustCompile(`^(argon2)?\$argon2`), "argon2 must be whole and of the form $argon2id$v=19$m=…,t=…,p=…$salt$hash, or argon2i; version 16, argon2d and secret keys are not supported"},
	{regexp.MustCompile(`^(bcrypt\w*\$)?\$2[a-z]?\$`), "bcrypt must have 60 characters and begin with $2a$, $2b$ or $2y$"},
	{regexp.MustCompile(`^(?i)[${]?pbkdf2`), "PBKDF2 must be whole, use SHA-1, SHA-256 or SHA-512, and be of a form such as $pbkdf2-sha256$i=…$salt$hash"},
	{regexp.MustCompile(`^\$?scrypt`), "scrypt must be whole and of a form such as $scrypt$ln=…,r=…,p=…$salt$hash"},
}

// CheckPHC returns an error if a password hash cannot be imported: because it is not argon2id, argon2i, bcrypt, PBKDF2
// or scrypt in a known spelling, costs too much to check, or protects nothing and cheap hashes are not allowed. The
// error never contains salt or digest.
func CheckPHC(phc string, cheap bool) error {
	_, err := parseImported(phc, cheap)
	return err
}

// parseImported parses every hash that CheckPHC accepts.
func parseImported(text string, cheap bool) (Hash, error) {
	h, err := ParseHash(text) // nearly all, and much faster
	if err != nil {
		h, err = parseSpellings(text)
	}
	if err == nil && !cheap {
		err = h.checkStrength()
	}
	if err != nil {
		return Hash{}, fmt.Errorf("session: the password hash cannot be used: %w; correct it, or give the customer a new password", err)
	}
	return h, nil
}

func parseSpellings(text string) (Hash, error) {
	if len(text) > importedSizeMax {
		return Hash{}, fmt.Errorf("it has %d bytes, and may have %d", len(text), importedSizeMax)
	}
	text = label.ReplaceAllString(strings.TrimSpace(text), "")
	for _, s := range spellings {
		if groups := s.pattern.FindStringSubmatch(text); groups != nil {
			return s.parse(groups)
		}
	}
	for _, r := range refusedHashes {
		if r.pattern.MatchString(text) {
			return Hash{}, errors.New(r.why)
		}
	}
	return Hash{}, errors.New("it is not argon2id, argon2i, bcrypt, PBKDF2 or scrypt in a known spelling")
}

// parse makes a hash of the groups that s.pattern has matched.
func (s *spelling) parse(groups []string) (Hash, error) {
	field := make(map[string]string)
	for i, name := range s.pattern.SubexpNames() {
		if groups[i] != "" {
			field[name] = groups[i]
		}
	}
	number := func(name string) uint32 {
		n, _ := strconv.ParseUint(field[name], 10, 32) // 0 if it is missing, and the greatest if it is too large
		return uint32(n)
	}
	h := Hash{
		Params: Params{MemoryKiB: number("m"), Passes: number("t"), Lanes: uint8(min(number("p"), math.MaxUint8))},
		scheme: scheme{function: s.function, rounds: number("rounds"), blockSize: number("r"), hexSHA256: field["prehash"] != ""},
	}
	switch {
	case field["sha"] == "256":
		h.function = derive.PBKDF2SHA256
	case field["sha"] == "512":
		h.function = derive.PBKDF2SHA512
	case field["ln"] != "":
		h.rounds = 1 << min(number("ln"), 31)
	case field["packed"] != "":
		packed, _ := strconv.ParseUint(field["packed"], 16, 32)
		h.rounds, h.blockSize, h.Lanes = 1<<min(packed>>16, 31), uint32(uint8(packed>>8)), uint8(packed)
	}
	var err error
	if h.Salt, err = s.salt(field["salt"]); err != nil || len(h.Salt) == 0 || len(h.Salt) > saltMax {
		return Hash{}, fmt.Errorf("its salt is damaged, or has more than %d bytes", saltMax)
	}
	if h.Digest, err = s.digest(field["digest"]); err != nil || len(h.Digest) < digestMin || len(h.Digest) > digestMax {
		return Hash{}, fmt.Errorf("its last part is damaged, or does not have %d to %d bytes", digestMin, digestMax)
	}
	return h, h.request("").CheckCost()
}

// checkStrength returns an error for a hash that costs next to nothing.
func (h Hash) checkStrength() error {
	switch h.function {
	case derive.Argon2id, derive.Argon2i:
		if h.MemoryKiB*h.Passes < argon2WorkMin {
			return fmt.Errorf("argon2 with m=%d,t=%d is weaker than m×t=%d (only netbank-lab admits cheap hashes)", h.MemoryKiB, h.Passes, argon2WorkMin)
		}
	case derive.PBKDF2SHA1, derive.PBKDF2SHA256, derive.PBKDF2SHA512:
		if h.rounds < pbkdf2IterationsMin {
			return fmt.Errorf("PBKDF2 with %d iterations is weaker than with %d", h.rounds, pbkdf2IterationsMin)
		}
	case derive.Scrypt:
		if h.rounds*h.blockSize*uint32(h.Lanes) < scryptWorkMin {
			return fmt.Errorf("scrypt with N=%d,r=%d,p=%d is weaker than N×r×p=%d", h.rounds, h.blockSize, h.Lanes, scryptWorkMin)
		}
	}
	return nil
}
