package resume

import (
	"math/rand/v2"

	"github.com/cespare/xxhash/v2"
)

// digestSeed keeps a client from preparing two values with the same hash.
var digestSeed = rand.Uint64()

// digest stands for the replies that the client has got since the last confirmation.
type digest struct {
	on        bool
	delivered xxhash.Digest
	repeated  xxhash.Digest // by the current link
}

func (d *digest) begin() {
	d.on = true
	d.delivered.ResetWithSeed(digestSeed)
}

func (d *digest) deliver(b []byte) { _, _ = d.delivered.Write(b) } // it never fails

// rewind precedes a new link.
func (d *digest) rewind() {
	if d.on {
		d.repeated.ResetWithSeed(digestSeed)
	}
}

// repeat takes the next bytes of the left that the link has yet to repeat. A difference shows only with the last of them.
func (d *digest) repeat(b []byte, left int) (same bool) {
	if len(b) == 0 {
		return true
	}
	_, _ = d.repeated.Write(b)
	return len(b) < left || d.repeated.Sum64() == d.delivered.Sum64()
}
