package command_test

import (
	"bytes"
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/internal/mem/large"
)

// BITOP overwrites its destination in place, which no source, copy, pending reply or rollback may notice.
func TestBitOpReusesOnlyUnneededMemory(t *testing.T) {
	s, rng := newSubject(t, 1, testNow, 2), rand.NewChaCha8([32]byte{})
	a, b := make([]byte, large.From), make([]byte, 20_001)
	rng.Read(a)
	rng.Read(b)
	xor := bytes.Clone(a)
	for i := range b {
		xor[i] ^= b[i]
	}
	s.do(raw("MSET", "a", string(a), "b", string(b)))
	expect := func(requests, key string, want []byte) []byte {
		t.Helper()
		for request := range strings.SplitSeq(requests, "; ") {
			s.do(raw(strings.Fields(request)...))
		}
		ref, _ := s.ks.DB(0).Lookup([]byte(key))
		if !bytes.Equal(ref.Str(), want) {
			t.Fatalf("%s: %s has the wrong value", requests, key)
		}
		return ref.Str()
	}
	first := expect("BITOP OR out a; EXPIRE out 100", "out", a)
	if second := expect("BITOP XOR out b a", "out", xor); &first[0] != &second[0] || s.ks.DB(0).Expires() != 0 {
		t.Error("the destination was allocated again, or kept its expiry")
	}
	expect("BITOP XOR out b out", "out", a)
	expect("COPY out copy; BITOP XOR out b a", "copy", a)

	pending := expect("EXISTS out", "out", xor)
	large.Share(pending)
	defer large.Unshare(pending)
	if expect("BITOP OR out a", "out", a); !bytes.Equal(pending, xor) {
		t.Error("a shared value has changed")
	}

	s.ks.Undo().Begin()
	s.attempt(strings.Fields("BITOP NOT out a"), math.MaxInt64)
	s.ks.Undo().Rollback()
	expect("EXISTS out", "out", a)
	if err := s.checkReplica(); err != nil {
		t.Error(err)
	}
}
