package fitness

import (
	"strings"
	"testing"
	"time"
)

var now = time.Unix(1e9, 0)

// side is a report with one shard and one node.
type side struct {
	*Report
	shard *Shard
	node  *Node
}

func newSide() *side {
	r := &Report{Time: now, Shards: []Shard{{Level: 13, Key: DataKey{1, "old"}, Bucket: &Bucket{}, Nodes: []Node{{
		ID: "n", Reads: 13, Standalone: true, Policy: "allkeys-lru", MaxMemory: 100, UsedMemory: 50,
		MasterKey: "old", MasterKeys: []string{"old"}, Holds: 1,
	}}}}}
	return &side{r, &r.Shards[0], &r.Shards[0].Nodes[0]}
}

func (s *side) give(keys ...string) { s.node.MasterKey, s.node.MasterKeys = keys[0], keys }

func (s *side) listen(ports ...int) { s.Endpoint = &Endpoint{Ports: ports} }

func TestCheck(t *testing.T) {
	const (
		takeover = Switchover | anyPromotion
		mrk      = ":111122223333:key/mrk-1"
	)
	rotated := DataKey{2, "new"}
	for _, c := range []struct {
		name   string
		change func(a, b *side)
		blocks Action
		want   string // the severities
	}{
		{"equal", func(a, b *side) {}, 0, ""},
		{"no report", func(a, b *side) { b.Report = nil }, 0, "unknown"},
		{"old report", func(a, b *side) { b.Time, b.node.MaxMemory = now.Add(-time.Hour), 1 }, 0, "unknown"},
		{"no source", func(a, b *side) { a.Report = nil }, 0, "unknown"},
		{"no node", func(a, b *side) { b.shard.Nodes = nil }, 0, "unknown"},
		{"older node", func(a, b *side) { b.node.Policy, b.node.MasterKeys = "", nil; a.give("new", "old") }, 0, "unknown"},

		{"smaller", func(a, b *side) { b.node.MaxMemory = 60 }, 0, "warning"},
		{"evicts", func(a, b *side) { b.node.MaxMemory = 20 }, Switchover | Promote, "unfit"},
		{"evicts, unlimited source", func(a, b *side) { a.node.MaxMemory, b.node.MaxMemory = 0, 20 }, Switchover | Promote, "unfit"},
		{"evicts, no source", func(a, b *side) { a.Report, b.node.MaxMemory = nil, 20 }, Switchover | Promote, "unknown unfit"},
		{"evicts once caught up", func(a, b *side) { b.node.MaxMemory, b.node.UsedMemory = 20, 10 }, Switchover, "unfit"},
		{"evicts by policy", func(a, b *side) { a.node.Policy, b.node.UsedMemory = "noeviction", 150 }, Switchover | Promote, "unfit"},
		{"refuses writes", func(a, b *side) { b.node.MaxMemory, b.node.Policy = 20, "noeviction" }, Switchover, "unfit"},
		{"full cache", func(a, b *side) { a.node.UsedMemory, b.node.UsedMemory = 101, 110 }, 0, ""},
		{"full cache, no source", func(a, b *side) { a.Report, b.node.UsedMemory = nil, 101 }, 0, "unknown"},

		{"same ports", func(a, b *side) { a.listen(1, 2); b.listen(1, 2, 3) }, 0, ""},
		{"another port", func(a, b *side) { a.listen(1); b.listen(2) }, MoveClients, "unfit"},
		{"another Sentinel port", func(a, b *side) { a.listen(1, 2, 3); b.listen(1, 2, 4) }, MoveClients, "unfit"},
		{"no reader port", func(a, b *side) { a.listen(1, 2); b.listen(1) }, MoveClients, "unfit"},
		{"no ports yet", func(a, b *side) { a.listen(1); b.listen() }, 0, ""},
		{"no TLS", func(a, b *side) { a.listen(1); b.listen(1); a.Endpoint.TLS = true }, MoveClients, "unfit"},
		{"another dialect", func(a, b *side) { a.node.Dialect, b.node.Dialect = "valkey", "redis" }, MoveClients, "unfit"},
		{"older source", func(a, b *side) { b.listen(1); b.node.Dialect = "valkey" }, 0, ""},

		{"no cluster mode", func(a, b *side) { a.node.Cluster = true }, Switchover, "unfit"},
		{"only cluster mode", func(a, b *side) { b.node.Cluster, b.node.Standalone = true, false }, 0, "warning"},
		{"lower level", func(a, b *side) { b.node.Reads = 11 }, Switchover, "unfit"},
		{"unowned slots", func(a, b *side) { b.UnownedSlots = 1 }, 0, "warning"},
		{"unexamined bucket", func(a, b *side) { b.shard.Bucket = nil }, 0, "unknown"},
		{"missing segment", func(a, b *side) { b.shard.Bucket.Missing = 1 }, takeover, "unfit"},
		{"damaged segment", func(a, b *side) { b.shard.Bucket.Damage = "x" }, Switchover, "unfit"},

		{"exited without the key", func(a, b *side) { b.shard.Nodes, b.shard.KeyError = nil, "x" }, Pair | takeover, "unfit unknown"},
		{"another node has exited", func(a, b *side) { b.shard.KeyError = "x" }, 0, ""},
		{"starting", func(a, b *side) { b.node.Holds = 0 }, 0, ""},
		{"refused by KMS", func(a, b *side) { b.shard.Key.Generation, b.node.KeyError = 2, "x" }, Pair | takeover, "unfit"},
		{"about to rotate", func(a, b *side) { a.give("new", "old") }, RotateKey, "warning"},
		{"ready to rotate", func(a, b *side) { a.give("new", "old"); b.give("old", "new") }, 0, ""},
		{"rotates first", func(a, b *side) { b.give("new", "old") }, 0, "warning"},
		{"rotation not mirrored", func(a, b *side) { a.give("new"); a.shard.Key = rotated }, Switchover, "unfit"},
		{"left behind", func(a, b *side) { b.shard.Key = rotated }, Pair | takeover, "unfit unfit"},
		{"unconfirmed rotation", func(a, b *side) {
			b.give("old", "new")
			b.shard.Key, b.shard.Bucket.FormerKeys = rotated, []string{"old"}
		}, Switchover, "unfit"},
		{"multi-Region key", func(a, b *side) {
			a.give("awskms:arn:aws:kms:us-east-1" + mrk)
			b.give("awskms:arn:aws:kms:eu-west-1" + mrk)
			b.shard.Key.MasterKey = a.node.MasterKey
		}, 0, ""},
	} {
		a, b := newSide(), newSide()
		c.change(a, b)
		found := Check(a.Report, b.Report, now)
		var got []string
		for _, f := range found {
			got = append(got, string(f.Severity))
		}
		var blocks Action
		for action := Pair; action <= RotateKey; action <<= 1 {
			if found.Blocking(action) != "" {
				blocks |= action
			}
		}
		if blocks != c.blocks || strings.Join(got, " ") != c.want {
			t.Errorf("%s: got %v, which block %b; want %q and %b", c.name, found, blocks, c.want, c.blocks)
		}
	}
}
