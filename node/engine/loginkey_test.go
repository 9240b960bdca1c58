package engine

import (
	"testing"
	"time"
)

func TestEncryptedShardRefusesTheSeedAlone(t *testing.T) {
	seedOnly, first, second := newLoginKey(), newLoginKey(), newLoginKey()
	for _, k := range []*LoginKey{seedOnly, first, second} {
		k.Derive("secret", "shop", 0)
	}
	for _, k := range []*LoginKey{first, second} {
		k.Bind(func(time.Time) [][]byte { return [][]byte{[]byte("data key")} })
	}

	text := []byte("text")
	if !second.signed(text, first.sign(text)) {
		t.Error("a proof with the data key is refused")
	}
	if second.signed(text, seedOnly.sign(text)) {
		t.Error("a proof from etcd's data alone is accepted")
	}
	if seedOnly.Fingerprint() != first.Fingerprint() {
		t.Error("sidecars would take the shard for another one")
	}
}
