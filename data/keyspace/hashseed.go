package keyspace

import (
	"crypto/rand"
	"crypto/sha512"
	"encoding/binary"
	"math/bits"
)

// HashSeed is the secret key of the tables' hash function. Keyspaces with equal seeds put each element at the
// same point of the hash space, in any process and on any CPU, which hash/maphash cannot do. It is immutable.
// A nil *HashSeed stands for a random seed that the whole process shares.
type HashSeed struct {
	keys        [6]uint64
	fingerprint uint64
}

// hashVersion must change with the hash function or the layout of cursors. It changes all fingerprints, so
// nodes of two versions do not trust each other's cursors.
const hashVersion = "redoubt hash seed 1:"

var processSeed = *RandomHashSeed()

// NewHashSeed derives a seed from a secret with at least 128 random bits.
func NewHashSeed(secret string) *HashSeed {
	sum := sha512.Sum512([]byte(hashVersion + secret))
	s := &HashSeed{fingerprint: load64(sum[len(sum)-8:])}
	for i := range s.keys {
		s.keys[i] = load64(sum[8*i:])
	}
	return s
}

// RandomHashSeed returns a new seed.
func RandomHashSeed() *HashSeed { return NewHashSeed(rand.Text()) }

// Fingerprint identifies the seed. It reveals nothing about the hash function, so clients may see it.
func (s *HashSeed) Fingerprint() uint64 {
	if s == nil {
		s = &processSeed
	}
	return s.fingerprint
}

// hash is built from folded multiplications, like wyhash and the portable hash of Go's maps. Both factors of
// every product are masked with a secret. With a public mask, a client could make a factor zero, and
// so construct keys that collide under every seed.
func (s *HashSeed) hash(b []byte) uint64 {
	if s == nil {
		s = &processSeed
	}
	var x, y uint64
	k, n := &s.keys, len(b)
	state := k[1]
	switch {
	case n > 16:
		x, y = load64(b[n-16:n-8]), load64(b[n-8:])
		second := k[3] // an independent lane, which the CPU computes in parallel
		for ; len(b) > 32; b = b[32:] {
			state = foldedProduct(load64(b)^k[0], load64(b[8:])^state)
			second = foldedProduct(load64(b[16:])^k[2], load64(b[24:])^second)
		}
		if len(b) > 16 {
			state = foldedProduct(load64(b)^k[0], load64(b[8:])^state)
		}
		state += second
	case n >= 8:
		x, y = load64(b), load64(b[n-8:])
	case n >= 4:
		x, y = uint64(binary.LittleEndian.Uint32(b)), uint64(binary.LittleEndian.Uint32(b[n-4:]))
	case n > 0:
		x, y = uint64(b[0])<<8|uint64(b[n/2]), uint64(b[n-1])
	}
	// The length enters after a multiplication, where no choice of bytes can cancel it.
	high, low := bits.Mul64(x^k[0], y^state)
	return foldedProduct(low^k[4]^uint64(n), high^k[5])
}

func foldedProduct(a, b uint64) uint64 {
	high, low := bits.Mul64(a, b)
	return high ^ low
}

func load64(b []byte) uint64 { return binary.LittleEndian.Uint64(b) }

// hashOf is the hash of a name in the tables of the account's owner.
func (a *account) hashOf(name []byte) uint64 { return a.cfg.HashSeed.hash(name) }
