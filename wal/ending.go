package wal

import (
	"encoding/binary"
	"fmt"

	"github.com/redoubtdb/redoubt/wal/level"
)

// Ending is the content of a KindLogEnded entry. It is stored as Generation in 8 bytes, and then Successor.
type Ending struct {
	Successor  string // the ID of the region that may continue the log
	Generation uint64 // of the switchover
}

// End makes the entry after p with which a region stops writing the log.
func (p Position) End(epoch, timeMs int64, end Ending) *Entry {
	e := p.Next(KindLogEnded, epoch, timeMs, append(binary.LittleEndian.AppendUint64(nil, end.Generation), end.Successor...))
	e.Level = level.Oldest
	return e
}

// Ending decodes a KindLogEnded entry. Error: ErrCorrupt.
func (e *Entry) Ending() (Ending, error) {
	if e.Kind != KindLogEnded || len(e.Payload) <= 8 {
		return Ending{}, fmt.Errorf("%w: entry %d names no successor", ErrCorrupt, e.Seq)
	}
	return Ending{Successor: string(e.Payload[8:]), Generation: binary.LittleEndian.Uint64(e.Payload)}, nil
}
