package node

import (
	"context"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/wal"
)

// headReserve is the least that admission keeps free below the head's limit. Half of it is for what is executed
// but not yet encoded, such as entry headers and keys. The other half is for epochs' opening entries.
const headReserve = 64 << 10

// reserveFor is how much of a head of limit bytes must remain free after a write that takes stored bytes of it.
// Only units that grow after they were admitted use the reserve, so they can commit while object storage
// is unavailable. A write that the rest of a small head could never hold only has to leave headReserve.
func reserveFor(stored, limit int64) int64 {
	if reserve := max(limit/8, headReserve); stored <= limit-reserve {
		return reserve
	}
	return headReserve
}

// reservedWriter keeps the end of the head free for epochs' opening entries: a
// head filled by writes must not keep the next primary from taking over and
// sealing it.
type reservedWriter struct{ term *etcdfence.Term }

func (w reservedWriter) Append(ctx context.Context, e *wal.Entry) error {
	return w.term.AppendLeaving(ctx, e, headReserve/2)
}

// Begin implements wal.Pipeline.
func (w reservedWriter) Begin(ctx context.Context, e *wal.Entry) (finish func() error, err error) {
	return w.term.BeginLeaving(ctx, e, headReserve/2)
}
