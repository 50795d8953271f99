//go:build system

package system

import (
	"bytes"
	"crypto/cipher"
	"crypto/des"
	"crypto/subtle"
	"encoding/binary"
	"encoding/hex"
	"io"
	"net"
	"os"
	"regexp"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"netbank/tests/programs"
)

const macSize = des.BlockSize

// retailMAC is MAC algorithm 3 of ISO 9797-1 with DES and padding method 1.
type retailMAC struct{ left, right cipher.Block }

func newRetailMAC(t testing.TB, hexKey string) *retailMAC {
	t.Helper()
	key, err := hex.DecodeString(hexKey)
	must(t, err)
	left, err := des.NewCipher(key[:8])
	must(t, err)
	right, err := des.NewCipher(key[8:])
	must(t, err)
	return &retailMAC{left: left, right: right}
}

func (k *retailMAC) sum(text []byte) []byte {
	mac := make([]byte, macSize)
	for block := range slices.Chunk(text, macSize) {
		subtle.XORBytes(mac, mac, block) // a short block counts as filled with zeros
		k.left.Encrypt(mac, mac)
	}
	k.right.Decrypt(mac, mac)
	k.left.Encrypt(mac, mac)
	return mac
}

// sign returns a message whose last bytes are the MAC of all before them.
func (k *retailMAC) sign(message []byte) []byte {
	text := message[:len(message)-macSize]
	return slices.Concat(text, k.sum(text))
}

func (k *retailMAC) verify(message []byte) bool { return bytes.Equal(k.sign(message), message) }

// messageFilter returns the message to pass on, or nil to drop it.
type messageFilter func(message []byte) []byte

// forwardMessages joins each connection of a listener to one of its own to an address, until the test ends.
func forwardMessages(t testing.TB, l net.Listener, to string, requests, answers messageFilter) {
	t.Cleanup(func() { l.Close() })
	go func() {
		for {
			client, err := l.Accept()
			if err != nil {
				return
			}
			server, err := net.Dial("tcp", to)
			if err != nil {
				client.Close()
				continue
			}
			go copyMessages(server, client, requests)
			go copyMessages(client, server, answers)
		}
	}()
}

// copyMessages filters all but network messages, in the framing of the preset netbank. It closes both connections together.
func copyMessages(to, from net.Conn, filter messageFilter) {
	defer to.Close()
	defer from.Close()
	for {
		var length uint16
		if binary.Read(from, binary.BigEndian, &length) != nil {
			return
		}
		message := make([]byte, length)
		if _, err := io.ReadFull(from, message); err != nil {
			return
		}
		if !bytes.HasPrefix(message, []byte("08")) {
			message = filter(message)
		}
		if message == nil {
			continue
		}
		frame := binary.BigEndian.AppendUint16(nil, uint16(len(message)))
		if _, err := to.Write(append(frame, message...)); err != nil {
			return
		}
	}
}

// macRelay is the relay of docs/core-wire.md.
type macRelay struct {
	key     atomic.Pointer[retailMAC]
	dropped atomic.Int64
}

func (r *macRelay) request(message []byte) []byte { return r.key.Load().sign(message) }

func (r *macRelay) answer(message []byte) []byte {
	if !r.key.Load().verify(message) {
		r.dropped.Add(1)
		return nil
	}
	return message
}

// macVerifier stands before the test host, which knows no MACs, and makes it a core that demands them.
type macVerifier struct {
	key     *retailMAC
	refused atomic.Int64
	damage  atomic.Bool // the next approval of a debit becomes a decline after it has been signed
}

// request takes field 128 out of a request whose MAC is right, because the host would complain of it.
func (v *macVerifier) request(message []byte) []byte {
	const primaryAt = 4
	const secondaryAt = primaryAt + 8
	if !v.key.verify(message) {
		v.refused.Add(1)
		return nil
	}
	message = message[:len(message)-macSize]
	secondary := message[secondaryAt : secondaryAt+8]
	secondary[7] &^= 0x01 // field 128
	if binary.BigEndian.Uint64(secondary) != 0 {
		return message
	}
	message[primaryAt] &^= 0x80 // the secondary bitmap
	return slices.Delete(message, secondaryAt, secondaryAt+8)
}

func (v *macVerifier) answer(message []byte) []byte {
	message = v.key.sign(message)
	if bytes.HasPrefix(message, []byte("0210")) && v.damage.CompareAndSwap(true, false) {
		return bytes.Replace(message, []byte("00NETBANK1"), []byte("51NETBANK1"), 1) // fields 39 and 41
	}
	return message
}

// macDialect returns the dialect file that the manual shows.
func macDialect(t testing.TB) string {
	t.Helper()
	page, err := os.ReadFile("../../docs/core-wire.md")
	must(t, err)
	found := regexp.MustCompile("(?s)\n### MACs\n.*?```yaml\n(.*?)```").FindSubmatch(page)
	if found == nil {
		t.Fatal("docs/core-wire.md has no section MACs with a dialect")
	}
	return string(found[1])
}

// The messages go from the bank through the relay and the verifier to the host.
func TestHost_MACsWorkThroughARelay(t *testing.T) {
	t.Parallel()
	key := newRetailMAC(t, "0123456789ABCDEFFEDCBA9876543210")
	const want = "a1c72e74ea3fa9b6" // Bouncy Castle computes the same
	if got := hex.EncodeToString(key.sum([]byte("Now is the time for all "))); got != want {
		t.Fatalf("the MAC of the test vector is %s, want %s", got, want)
	}
	r := &hostRig{rig: prepare(t, 20, ""), setup: hostSetup{behaviour: `{"addFields":[128]}`}}
	r.host = programs.StartHost(t, "--admin", r.Dev.CoreAdmin, "--behaviour", r.setup.behaviour)

	verifier := &macVerifier{key: key}
	core, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	forwardMessages(t, core, r.host.Addr, verifier.request, verifier.answer)

	relay := new(macRelay)
	relay.key.Store(key)
	loopback, err := r.T.Listen(r.Dev.CoreAddr)
	must(t, err)
	forwardMessages(t, loopback, core.Addr().String(), relay.request, relay.answer)

	r.Dev.CoreDialect = r.File("core.yaml", macDialect(t))
	r.Dev.CoreLimit = time.Second
	r.Dev.CoreRefunds = true
	r.Start()
	r.Seed()
	r.Connect()

	r.step("every kind of request has a MAC that the core accepts", func() {
		refundsWorkToo(r)
		refused := verifier.refused.Load()
		dropped := relay.dropped.Load()
		if refused > 0 || dropped > 0 {
			t.Fatalf("%d requests and %d answers had a wrong MAC", refused, dropped)
		}
	})
	r.step("an approval that is damaged into a decline is dropped, and an inquiry finds the debit", func() {
		verifier.damage.Store(true)
		r.isPaid(r.pay())
		if dropped := relay.dropped.Load(); dropped != 1 {
			t.Errorf("the relay has dropped %d answers, want 1", dropped)
		}
	})
	r.step("a debit under a wrong key moves nothing", func() {
		c := r.checkout(price)
		relay.key.Store(newRetailMAC(t, "FEDCBA98765432100123456789ABCDEF"))
		r.confirm(c)
		r.Await("the payment to be in doubt", func() bool { return r.stands(c.PaymentID) == "PDNG" }, r.Node)
		if verifier.refused.Load() == 0 {
			t.Error("the core has refused no MAC")
		}
		relay.key.Store(key)
		r.isNotCharged(c, "voided")
		r.audit()
	})
	r.step("the check passes", func() { // last, because the audit does not know its references
		coreCheck(t, 0, []string{"--core-addr", r.Dev.CoreAddr, "--core-dialect", r.Dev.CoreDialect, "--core-limit", "2s", "--core-refunds"})
	})
	r.noComplaints()
}
