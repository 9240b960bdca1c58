package etcdfence

import (
	"context"
	"crypto/rand"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/wal"
)

func TestPagesFollowTheBandwidth(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, e *env) {
		const entries, size = 16, 500 << 10
		term, noise := e.campaign(e.init(Sealed{}), "a", wal.Position{}), make([]byte, size)
		rand.Read(noise)
		for range entries {
			e.append(term, string(noise))
		}
		f, perEntry, timeouts := newFaults(t, e.cli), 150*time.Millisecond, 0
		f.on(func(_ string, send sendFunc) (clientv3.OpResponse, error) {
			resp, err := send()
			e.ok(err)
			takes := perEntry * time.Duration(len(resp.Txn().Responses[2].GetResponseRange().Kvs))
			if time.Sleep(min(takes, firstRead)); takes > firstRead {
				timeouts++
				err = context.DeadlineExceeded
			}
			return resp, err
		})
		sealer := e.openWith(f.cli)
		secondRead := func() (pages int) {
			for range 2 {
				pages, timeouts = f.sent("read"), 0
				e.ok(sealer.ReadHead(e.ctx(), 1, entries, func(*wal.Entry, int) error { return nil }))
			}
			return f.sent("read") - pages
		}
		if secondRead(); timeouts > 0 {
			t.Errorf("%d pages have timed out", timeouts)
		}
		perEntry = time.Millisecond
		if pages := secondRead(); pages != 1 {
			t.Errorf("the read takes %d pages although etcd is fast again", pages)
		}
	})
}
