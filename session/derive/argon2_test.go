package derive

import (
	"bytes"
	"crypto/subtle"
	"encoding/binary"
	"encoding/hex"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"

	"golang.org/x/crypto/blake2b"
)

func needAssembly(t testing.TB) {
	if !hasAssembly {
		t.Skip("this build or processor has no assembly")
	}
}

// byAssembly checks the key of a request, and reports whether the assembly has computed it.
func byAssembly(t *testing.T, r *Request) bool {
	t.Helper()
	UsesAssembly() // the self-test leaves a lane too
	idleLanes.stack = nil
	if !bytes.Equal(r.Key(), libraryKey(r)) {
		t.Errorf("another key than x/crypto's for %+v", r)
	}
	return len(idleLanes.stack) > 0
}

func TestArgon2id_KeysAreThoseOfXCrypto(t *testing.T) {
	needAssembly(t)
	sizes := []uint32{19 << 10, 46 << 10, MemoryMaxKiB}
	for m := uint32(laneBlocksMin); m < 1100; m++ {
		sizes = append(sizes, m)
	}
	var all sync.WaitGroup
	for passes := range uint32(3) {
		all.Go(func() {
			source := rand.NewChaCha8([32]byte{byte(passes)})
			random := rand.New(source)
			for _, m := range sizes {
				if m%3 != passes { // each size once; the other keys are small, to save time
					m = laneBlocksMin + m%64
				}
				r := &Request{
					Password: make([]byte, random.IntN(PasswordMax+1)), Salt: make([]byte, random.IntN(SaltMax+1)),
					MemoryKiB: m, Passes: passes + 1, Lanes: 1, KeySize: uint8(4 + random.IntN(KeyMax-3)),
				}
				source.Read(r.Password)
				source.Read(r.Salt)
				if !bytes.Equal(assemblyKey(r), libraryKey(r)) {
					t.Errorf("another key with m=%d,t=%d", m, r.Passes)
					return
				}
			}
		})
	}
	all.Wait()
}

func FuzzArgon2id(f *testing.F) {
	f.Add([]byte("password"), []byte("somesalt"), uint16(1030), uint8(2), uint8(32))
	f.Add([]byte{}, []byte{}, uint16(laneBlocksMin), uint8(argon2PassesMax), uint8(4))
	f.Add(make([]byte, PasswordMax), make([]byte, SaltMax), uint16(11), uint8(1), uint8(KeyMax))
	f.Fuzz(func(t *testing.T, password, salt []byte, memory uint16, passes, size uint8) {
		r := &Request{Password: password, Salt: salt, MemoryKiB: uint32(memory % 4096), Passes: uint32(passes), Lanes: 1, KeySize: size}
		if r.check() != nil {
			return
		}
		if SelfTestFailed() || !bytes.Equal(r.Key(), libraryKey(r)) {
			t.Fatalf("another key than x/crypto's for %+v", r)
		}
	})
}

// The vector has four lanes, so the test arranges them itself, around the package's G and H'.
func TestArgon2id_VectorOfRFC9106Section5_3(t *testing.T) {
	needAssembly(t)
	const lanes, columns, segment, passes, size = 4, 8, 2, 3, 32
	input := appendUint32s(nil, lanes, size, lanes*columns, passes, 19, argon2idType)
	for i, n := range []int{32, 16, 8, 12} {
		input = append(appendUint32s(input, uint32(n)), bytes.Repeat([]byte{byte(i + 1)}, n)...)
	}
	h0 := blake2b.Sum512(input)
	var b [lanes][columns]block
	compute := func(pass, l, j int) {
		if pass == 0 && j < 2 {
			expand(&b[l][j], slices.Concat(appendUint32s(nil, blockSize), h0[:], appendUint32s(nil, uint32(j), uint32(l))))
			return
		}
		i := j % segment
		previous := &b[l][(j+columns-1)%columns]
		random := previous[:]
		if pass == 0 && j < 2*segment {
			var zero, once, twice block
			compress(&once, &zero, &block{8: byte(l), 16: 1, 24: lanes * columns, 32: passes, 40: argon2idType, 48: 1})
			compress(&twice, &zero, &once)
			random = twice[8*i:]
		}
		candidates := j - 1
		if pass > 0 {
			candidates = 3*segment + i - 1
		}
		// With segments of two blocks, other lanes have the same candidates as the block's own.
		z := referenceIndex(binary.LittleEndian.Uint32(random), j, candidates, columns)
		compress(&b[l][j], previous, &b[random[4]%lanes][z])
	}
	for step := range passes * columns {
		for l := range lanes {
			compute(step/columns, l, step%columns)
		}
	}
	var last block
	for l := range lanes {
		subtle.XORBytes(last[:], last[:], b[l][columns-1][:])
	}
	tag := blake2b.Sum256(append(appendUint32s(nil, size), last[:]...))
	if got := hex.EncodeToString(tag[:]); got != "0d640df58d78766c08c037a34a8b53c9d01ef0452d75b65eb52520e96b01e659" {
		t.Errorf("tag %s", got)
	}
}

// Stored hashes with the bank's parameters differ in the sizes of salt and key. If one took the slower path, its time
// would tell a customer from an unknown name.
func TestArgon2id_AssemblyServesOneLaneWhateverTheSizes(t *testing.T) {
	f := func(r Request, want bool) {
		t.Helper()
		r.Passes = 1
		if got := byAssembly(t, &r); got != want {
			t.Errorf("by assembly: %t for %+v", got, r)
		}
	}
	f(Request{MemoryKiB: 8, Lanes: 1, KeySize: 4}, hasAssembly)
	f(Request{MemoryKiB: 8, Lanes: 1, KeySize: KeyMax, Salt: make([]byte, SaltMax), Password: make([]byte, PasswordMax)}, hasAssembly)
	f(Request{MemoryKiB: 7, Lanes: 1, KeySize: 32}, false)
	f(Request{MemoryKiB: 64, Lanes: 2, KeySize: 32}, false)
	f(Request{MemoryKiB: 64, Lanes: 1, KeySize: KeyMax + 1}, false)
}

func TestArgon2id_XCryptoTakesOverAfterAFailedSelfTest(t *testing.T) {
	needAssembly(t)
	defer func(before func() bool) { selfTestPassed = before }(selfTestPassed)
	selfTestPassed = func() bool { return false }
	if byAssembly(t, request("password")) || !SelfTestFailed() {
		t.Error("the failure is ignored")
	}
	if said := stderrOf(t, "failed self-test"); !strings.Contains(said, "failed its self-test") {
		t.Errorf("the hashing process says %q", said)
	}
	configure(t, Settings{NoAssembly: true})
	if SelfTestFailed() {
		t.Error("the self-test counts although the assembly is turned off")
	}
}

func TestArgon2id_MemoryIsWipedAndReused(t *testing.T) {
	needAssembly(t)
	r := request("password")
	l := idleLanes.take(int(r.MemoryKiB))
	idleLanes.put(l)
	assemblyKey(r)
	if idleLanes.take(l.blocks()) != l {
		t.Error("the lane was not reused")
	}
	if l.scratch != (block{}) || slices.Max(l.memory) != 0 {
		t.Error("the lane was not wiped")
	}
}
