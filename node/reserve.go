package node

import (
	"context"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/wal"
)

// reservedWriter keeps the end of the head free for epochs' opening entries: a
// head filled by writes must not keep the next primary from taking over and
// sealing it.
type reservedWriter struct{ term *etcdfence.Term }

func (w reservedWriter) Append(ctx context.Context, e *wal.Entry) error {
	if w.term.HeadBytes()+etcdfence.EntryBytes(e)+headReserve/2 > w.term.HeadLimit() {
		return wal.ErrHeadFull
	}
	return w.term.Append(ctx, e)
}
