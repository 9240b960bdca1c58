package snapshot

import (
	"encoding/hex"
	"io"

	"github.com/redoubtdb/redoubt/node/keyspace"
)

// pieceSize is how much data is held at a time of a file that is checked piece by piece.
const pieceSize = 32 << 20

// loadPieces is loadFile that holds size bytes of the data at a time, or a single larger key. A key
// that is there twice is found all the same: both count. It also sets want.HasJSON.
func loadPieces(body io.Reader, want *Shard, ks *keyspace.Keyspace, size int64) error {
	all := Shard{Databases: map[string]int{}}
	var digest keyspace.Digest
	take := func() {
		digest = digest.Plus(ks.Digest())
		var piece Shard
		piece.countKeys(ks)
		all.Keys += piece.Keys
		all.Expires += piece.Expires
		want.noteJSON(ks)
		ks.Close() // it can be filled again
	}
	each := func() {
		if ks.MemoryUsed() >= size {
			take()
		}
	}
	return compareFile(body, want, ks, each, func() Shard {
		take()
		all.Digest = hex.EncodeToString(digest[:])
		return all
	})
}
