package engine

import (
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/internal/test/bubble"
)

func TestLoginKeyAcrossFinalization(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		released, waiting, finalized, restarted := newLoginKey(), newLoginKey(), newLoginKey(), newLoginKey()
		for _, k := range []*LoginKey{released, waiting, finalized, restarted} {
			if k.Derive("secret", "shop", 0); k != released {
				k.Bind(func(time.Time) [][]byte { return [][]byte{[]byte("data key")} })
			}
		}
		finalized.requireDataKey(true)
		restarted.requireDataKey(false)
		expect := func(from, to *LoginKey, want bool) {
			t.Helper()
			if text := []byte("text"); to.signed(text, from.sign(text)) != want {
				t.Errorf("accepted is not %v", want)
			}
		}
		expect(waiting, released, true)
		expect(released, waiting, true)
		expect(finalized, waiting, true)
		expect(waiting, finalized, true)
		expect(released, restarted, false)
		time.Sleep(proofLifetime)
		expect(released, finalized, false)
		expect(finalized, restarted, true)
		if released.Fingerprint() != finalized.Fingerprint() {
			t.Error("sidecars would take the shard for another one")
		}
	})
}
