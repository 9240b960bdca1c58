package sim

import (
	"testing"

	"github.com/redoubtdb/redoubt/snapshot/verdict"
	"github.com/redoubtdb/redoubt/test/keytest"
)

func TestStandbyVerifiesItsMemory(t *testing.T) {
	withStandby(t, []string{keytest.File(t)}, func(a, b *side) {
		a.run("HSET h f v", "1")
		a.syncTo(b)
		if _, err := b.shard.Fence.RequestVerification(b.ctx); err != nil {
			b.t.Fatal(err)
		}
		b.awaitInfo("verify_outcome:equal")
		if r, err := verdict.Read(b.ctx, b.shard.Fence); err != nil || len(r.Last.Nodes) != len(b.shard.Nodes) || !r.Last.Storage.Compared {
			b.t.Errorf("%+v, %v", r.Last, err)
		}
	})
}
