package etcdfence

import (
	"context"
	"fmt"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdpick"
	"github.com/redoubtdb/redoubt/wal"
	"go.etcd.io/etcd/api/v3/mvccpb"
)

// scanPage is how many bytes of entries end a page of a HeadScanner. A page is in memory twice while it arrives.
const scanPage = 960 << 10

// HeadScanner reads a term's committed entries, for a caller that copies each and keeps none. It needs
// less memory and CPU time than Shard.ReadHead. If the shard's Witness is a HeadCopy, it takes the term's own entries
// from there.
type HeadScanner struct{ Term *Term }

// ScanHead is Shard.ReadHead, except that an entry is valid only during the call of fn, and that the caller checks
// all entries with wal.Position.Check. encoded is what e was decoded from; nil if it is spilled or in pieces.
//
// The position of the last entry from a HeadCopy is compared with etcd's, also when fn has ended the scan. With the
// caller's checks, that proves that etcd has all of them. A difference takes precedence over fn's error.
func (h HeadScanner) ScanHead(ctx context.Context, from, to uint64, fn func(e *wal.Entry, encoded []byte, stored int) error) error {
	last, err := h.scanCopy(ctx, from, to, fn)
	if last.Seq > 0 {
		if differs := h.Term.s.confirmEntry(ctx, last); differs != nil {
			return differs
		}
		from = last.Seq + 1
	}
	if err != nil {
		return err
	}
	return h.scanEtcd(ctx, from, to, fn)
}

// scanEtcd is ScanHead without a HeadCopy.
func (h HeadScanner) scanEtcd(ctx context.Context, from, to uint64, fn func(e *wal.Entry, encoded []byte, stored int) error) error {
	s := h.Term.s
	var decoder wal.Decoder
	defer decoder.Release()
	var page etcdpick.ResponseBuffer
	defer page.Release()
	return s.eachLogKey(page.With(ctx), from, to, h.pageEnd, func(kv *mvccpb.KeyValue) error {
		header, err := s.headerBy(decoder.Decode, kv)
		if err != nil {
			return fmt.Errorf("read head: %w", err)
		}
		e, err := s.withPayload(ctx, header)
		if err != nil {
			return fmt.Errorf("read head: %w", err)
		}
		encoded := kv.Value
		if e != header {
			encoded = nil
		}
		return fn(e, encoded, int(s.k.storedSize(kv.Value)))
	})
}

// pageEnd is the last entry of a page that begins with from, by the sizes that the term knows.
func (h HeadScanner) pageEnd(from uint64) uint64 {
	t := h.Term
	t.mu.Lock()
	defer t.mu.Unlock()
	end := from
	for bytes := t.head.size(end); bytes < scanPage && end-from < pageMost-1; bytes += t.head.size(end) {
		end++
	}
	return end
}
