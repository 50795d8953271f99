package partner

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/valyala/fasthttp"
)

const (
	headerRequestID      = "X-Request-ID"
	headerIdempotencyKey = "Idempotency-Key"
)

// Lengths of headers, in bytes.
const (
	idempotencyKeyMax = 128 // length of the longest Idempotency-Key or X-Request-ID
	requestIDMin      = 8   // length of the shortest X-Request-ID, which must be unique
)

// keyHeaders can hold a request's idempotency key; the first one that is there counts. The second is that of UK Open
// Banking. The Berlin Group's clients have only the last.
var keyHeaders = [...]string{headerIdempotencyKey, "X-Idempotency-Key", headerRequestID}

// idempotencyKey checks the headers that every POST needs, and returns its key. Otherwise it answers the request and
// reports false.
func (a *API) idempotencyKey(ctx *fasthttp.RequestCtx) ([]byte, bool) {
	key, err := readKey(&ctx.Request.Header)
	if unreadable := checkMediaType(ctx); unreadable != nil {
		err = unreadable
	}
	if err != nil {
		a.badRequest(ctx, err)
	}
	return key, err == nil
}

func readKey(header *fasthttp.RequestHeader) ([]byte, error) {
	const rule = "has 1 to 128 visible ASCII characters; use a new key for each payment, and the same key to repeat a call"
	for _, name := range keyHeaders {
		if len(header.PeekAll(name)) == 0 {
			continue
		}
		key, err := single(header, name)
		if err == nil && !validKey(key) {
			err = badField(name, rule)
		}
		return key, err
	}
	return nil, badField(headerIdempotencyKey, "is required, unless there is an X-Request-ID, and "+rule)
}

// single returns a header's value, or nil if there is none. It refuses a header that is given twice, as a field of the
// body: a proxy between the partner and the bank may have added one, and each repeat might count as another request.
func single(header *fasthttp.RequestHeader, name string) ([]byte, error) {
	switch all := header.PeekAll(name); len(all) {
	case 0:
		return nil, nil
	case 1:
		return all[0], nil
	}
	return nil, badField(name, "is given twice")
}

func validKey(key []byte) bool {
	return len(key) > 0 && len(key) <= idempotencyKeyMax && !slices.ContainsFunc(key, func(c byte) bool { return c <= ' ' || c >= 0x7f })
}

// checkMediaType refuses a body that its headers do not declare as plain JSON in UTF-8. Some texts in other encodings are
// valid UTF-8, too, and would be garbled without a sign.
func checkMediaType(ctx *fasthttp.RequestCtx) error {
	header, body := &ctx.Request.Header, ctx.PostBody()
	media, parameters, _ := bytes.Cut(header.ContentType(), []byte(";"))
	if !bytes.EqualFold(bytes.TrimSpace(media), []byte("application/json")) {
		return &fieldError{problemMediaType, problemMediaType.detail}
	}
	for parameter := range bytes.SplitSeq(parameters, []byte(";")) {
		name, value, _ := bytes.Cut(parameter, []byte("="))
		if name = bytes.TrimSpace(name); (bytes.EqualFold(name, []byte("charset")) || bytes.EqualFold(name, []byte("encoding"))) && !readsAsUTF8(body, value) {
			return &fieldError{problemMediaType, fmt.Sprintf("Content-Type: the charset %.24q is not supported; send the body in UTF-8, and say so or name no charset", value)}
		}
	}
	for _, coding := range header.PeekAll(fasthttp.HeaderContentEncoding) {
		// Some clients name their charset here.
		if !readsAsUTF8(body, coding) {
			ctx.Response.Header.Set(fasthttp.HeaderAcceptEncoding, "identity")
			return &fieldError{problemMediaType, fmt.Sprintf("Content-Encoding: %.24q is not supported; send the body in UTF-8, not compressed", coding)}
		}
	}
	return nil
}

// The beginnings of folded names of charsets and content codings.
var (
	utf8Names = []string{"utf8", "unicode11utf8", "cp65001", "identity", "none", "binary", "8bit", "chunked"} // leave UTF-8 as it is
	notASCII  = []string{"utf7", "utf16", "utf32", "ucs", "hz", "gzip", "xgzip", "deflate", "br", "zstd", "compress"}
)

// readsAsUTF8 reports whether a body in some charsets or content codings, separated by commas, means the same if it is
// read as UTF-8.
func readsAsUTF8(body, names []byte) bool {
	for part := range bytes.SplitSeq(names, []byte(",")) {
		name := foldName(string(bytes.Trim(part, " \t\"'")))
		begins := func(prefix string) bool { return strings.HasPrefix(name, prefix) }
		if name == "" || name == "applicationjson" || slices.ContainsFunc(utf8Names, begins) {
			continue
		}
		if slices.ContainsFunc(notASCII, begins) || slices.ContainsFunc(body, func(c byte) bool { return c >= utf8.RuneSelf }) {
			return false
		}
	}
	return true
}

// withRequestID copies the request's X-Request-ID to the answer, or makes a new one.
func (a *API) withRequestID(next fasthttp.RequestHandler) fasthttp.RequestHandler {
	return func(ctx *fasthttp.RequestCtx) {
		a.hardening.Set(ctx)
		given := ctx.Request.Header.PeekAll(headerRequestID)
		switch {
		case len(given) == 0:
			setRequestID(ctx)
		case len(given) == 1 && validRequestID(given[0]):
			ctx.Response.Header.SetBytesV(headerRequestID, given[0])
		default:
			a.problemDetail(ctx, problemFormat, headerRequestID+": must be given once, with 8 to 128 visible ASCII characters, such as a UUID; you may leave the header out")
			return
		}
		next(ctx)
	}
}

func validRequestID(id []byte) bool { return len(id) >= requestIDMin && validKey(id) }

// setRequestID sets the answer's X-Request-ID to the request's if that is valid, and otherwise to a new one. It
// returns the id.
func setRequestID(ctx *fasthttp.RequestCtx) []byte {
	id := ctx.Request.Header.Peek(headerRequestID)
	if validRequestID(id) {
		ctx.Response.Header.SetBytesV(headerRequestID, id)
		return ctx.Response.Header.Peek(headerRequestID)
	}
	// A UUID of version 4. It need not be hard to guess: it names a request and protects nothing.
	var made [16]byte
	binary.BigEndian.PutUint64(made[:8], rand.Uint64())
	binary.BigEndian.PutUint64(made[8:], rand.Uint64())
	made[6] = made[6]&0x0f | 0x40
	made[8] = made[8]&0x3f | 0x80
	var text [36]byte
	ctx.Response.Header.SetBytesV(headerRequestID, appendID(text[:0], made))
	return ctx.Response.Header.Peek(headerRequestID)
}
