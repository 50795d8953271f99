package edge

import (
	"math/bits"
	"strings"

	"github.com/valyala/fasthttp"
)

// referenceAlphabet is Crockford's base 32: it has no letters that could be taken for digits when read over the phone.
const referenceAlphabet = "0123456789ABCDEFGHJKMNPQRSTVWXYZ"

// NodesKnown is how many nodes a reference can tell apart: it contains a node's number modulo NodesKnown.
const NodesKnown = 32 * 32

// Reference returns the request's short name, such as "7KQ2M-X9R05". All calls during one request return the same name.
// It appears on the page, in the problem document and in the log line. Its last two characters tell which node has
// answered, since only that node remembers the answer. The others are 40 bits of a hash of the connection's time and
// number and the request's number, so it costs nothing unless it is needed. It is not a secret and identifies nobody.
func Reference(ctx *fasthttp.RequestCtx) string {
	h, node := mix(uint64(connTime(ctx).UnixNano())^bits.RotateLeft64(mix(ctx.ID()), 17)), uint32(0)
	if c, ok := ctx.Conn().(accepted); ok {
		node = c.accepted().listener.node
	}
	var b [11]byte
	for i := range b {
		switch i {
		case 5:
			b[i] = '-'
		case 9:
			b[i] = referenceAlphabet[node/32%32]
		case 10:
			b[i] = referenceAlphabet[node%32]
		default:
			b[i] = referenceAlphabet[h%32]
			h /= 32
		}
	}
	return string(b[:])
}

// NodeIn returns the number, modulo NodesKnown, of the node that has answered with a reference. It returns false if the
// text is not a reference.
func NodeIn(reference string) (node uint32, ok bool) {
	if len(reference) != 11 || reference[5] != '-' {
		return 0, false
	}
	for i, c := range []byte(strings.ToUpper(reference)) {
		value := strings.IndexByte(referenceAlphabet, c)
		if i != 5 && value < 0 {
			return 0, false
		}
		if i > 8 {
			node = 32*node + uint32(value)
		}
	}
	return node, true
}

// Number sets the number of the node that answers here, which is in the references of its answers. It must be called
// before the first Accept.
func (l *Listener) Number(node uint32) { l.node = node }

// mix is the finaliser of SplitMix64 (Steele, Lea, Flood: Fast splittable pseudorandom number generators, 2014).
func mix(x uint64) uint64 {
	x += 0x9e3779b97f4a7c15
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}
