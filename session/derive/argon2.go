package derive

import (
	"bytes"
	"encoding/binary"
	"sync"

	"golang.org/x/crypto/argon2"
	"golang.org/x/crypto/blake2b"
)

// This file is argon2id for one lane. Numbers of sections and names in capitals are those of RFC 9106.

const (
	blockSize       = 1024
	blockWords      = blockSize / 8
	segmentsPerLane = 4
	laneBlocksMin   = 2 * segmentsPerLane
	argon2idType    = 2
)

type block [blockSize]byte

// j1 returns the low half of a 64-bit word of the block.
func (b *block) j1(word int) uint32 { return binary.LittleEndian.Uint32(b[8*word:]) }

// selfTestPassed reports whether the assembly gets the same key as x/crypto. The request takes every path: it has a
// second pass, and segments that need two blocks of addresses.
var selfTestPassed = sync.OnceValue(func() bool {
	r := &Request{Password: []byte("password"), Salt: []byte("sixteen of salt."), MemoryKiB: 600, Passes: 2, Lanes: 1, KeySize: 32}
	return bytes.Equal(assemblyKey(r), libraryKey(r))
})

func assemblyEnabled() bool { return hasAssembly && !configured().NoAssembly }

// SelfTestFailed reports whether this package's assembly computes wrong keys on this machine, so that x/crypto has taken
// over. The test runs once, before the first key.
func SelfTestFailed() bool { return assemblyEnabled() && !selfTestPassed() }

// UsesAssembly reports whether this package's assembly computes argon2id keys of one lane.
func UsesAssembly() bool { return assemblyEnabled() && selfTestPassed() }

func argon2idKey(r *Request) []byte {
	if r.Lanes == 1 && r.MemoryKiB >= laneBlocksMin && r.check() == nil && UsesAssembly() {
		return assemblyKey(r)
	}
	return libraryKey(r)
}

func libraryKey(r *Request) []byte {
	return argon2.IDKey(r.Password, r.Salt, r.Passes, r.MemoryKiB, r.Lanes, uint32(r.KeySize))
}

// assemblyKey follows the steps of section 3.2.
func assemblyKey(r *Request) []byte {
	blocks := int(r.MemoryKiB) / segmentsPerLane * segmentsPerLane
	l := idleLanes.take(blocks)
	defer idleLanes.put(l)

	input := appendUint32s(l.scratch[:0], uint32(r.Lanes), uint32(r.KeySize), r.MemoryKiB, r.Passes, argon2.Version, argon2idType)
	for _, field := range [][]byte{r.Password, r.Salt, nil, nil} { // no secret, and no associated data
		input = appendUint32s(input, uint32(len(field)))
		input = append(input, field...)
	}
	h0 := blake2b.Sum512(input)
	for index := range 2 {
		input = appendUint32s(input[:0], blockSize)
		input = append(input, h0[:]...)
		input = appendUint32s(input, uint32(index), 0) // in lane 0
		expand(l.block(index), input)
	}

	l.fill(int(r.Passes))

	tag, _ := blake2b.New(int(r.KeySize), nil) // it takes sizes up to KeyMax
	tag.Write(appendUint32s(nil, uint32(r.KeySize)))
	tag.Write(l.block(blocks - 1)[:])
	return tag.Sum(nil)
}

// expand is H' of section 3.3, for an input that begins with the size of a block. Each digest overwrites the second half
// of the one before.
func expand(out *block, input []byte) {
	for rest := out[:]; len(rest) >= blake2b.Size; rest = rest[blake2b.Size/2:] {
		digest := blake2b.Sum512(input)
		copy(rest, digest[:])
		input = rest[:blake2b.Size]
	}
}

// fill computes all blocks but the first two. They are zero at first, so the first pass can XOR like the others. Each
// round ends the block that the round before has begun, while its own reference block is fetched from memory.
func (l *lane) fill(passes int) {
	blocks := l.blocks()
	segment := blocks / segmentsPerLane
	var addresses block
	previous := l.block(1)
	for pass := range passes {
		for slice := range segmentsPerLane {
			for i := range segment {
				j1 := previous.j1(0)
				if pass == 0 && slice < 2 { // 3.4.1.3: here the password must not choose the blocks
					if i%blockWords == 0 {
						addresses = addressBlock(slice, blocks, passes, i/blockWords+1)
					}
					j1 = addresses.j1(i % blockWords)
				}
				index := slice*segment + i
				if pass == 0 && index < 2 {
					continue
				}
				candidates := index - 1
				if pass > 0 {
					candidates = (segmentsPerLane-1)*segment + i - 1
				}
				reference := l.block(referenceIndex(j1, index, candidates, blocks))
				if pass > 0 || index > 2 {
					endBlock(previous, &l.scratch, reference)
				}
				beginBlock(l.block(index), &l.scratch, previous, reference)
				previous = l.block(index)
			}
		}
	}
	endBlock(previous, &l.scratch, previous)
}

// referenceIndex is the mapping of section 3.4.2. The candidates, W, end two blocks before index.
func referenceIndex(j1 uint32, index, candidates, blocks int) int {
	x := (uint64(j1) * uint64(j1)) >> 32
	y := (uint64(candidates) * x) >> 32
	z := int64(index-2) - int64(y)
	return int(z) + blocks&int(z>>63) // wraps around without a branch, since z depends on the password
}

// addressBlock is section 3.4.1.2 for pass 0 and lane 0.
func addressBlock(slice, blocks, passes, counter int) block {
	var zero, input, once, twice block
	for i, word := range [...]int{0, 0, slice, blocks, passes, argon2idType, counter} {
		binary.LittleEndian.PutUint64(input[8*i:], uint64(word))
	}
	compress(&once, &zero, &input)
	compress(&twice, &zero, &once)
	return twice
}

// compress does out ^= G(x, y).
func compress(out, x, y *block) {
	var rows block
	beginBlock(out, &rows, x, y)
	endBlock(out, &rows, out)
}

func appendUint32s(b []byte, values ...uint32) []byte {
	for _, v := range values {
		b = binary.LittleEndian.AppendUint32(b, v)
	}
	return b
}
