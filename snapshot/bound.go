package snapshot

import "github.com/redoubtdb/redoubt/snapshot/merge"

const (
	// piecesPerMerge is how many pieces of large values make up Options.MergeMemory.
	piecesPerMerge = 16
	// entryCopies is how many times an entry may be in memory: as it is stored, decrypted, decompressed and spooled.
	entryCopies = 4
)

// bound implements Options.HasRoom. It is nil without that.
func (r *Repo) bound(p *meter) *merge.Bound {
	if r.o.HasRoom == nil {
		return nil
	}
	return &merge.Bound{Piece: int(max(r.o.MergeMemory/piecesPerMerge, 16)), HasRoom: r.o.HasRoom, Tick: func() { p.bytes(0) }}
}

// reserveForLog precedes reading the log after a seq. An entry is read whole, and only then is its size known.
func (r *Repo) reserveForLog(after uint64) error {
	if r.o.LargestEntry == nil {
		return nil
	}
	return r.bound(nil).Reserve(entryCopies*r.o.LargestEntry(after), "a large entry of the log")
}
