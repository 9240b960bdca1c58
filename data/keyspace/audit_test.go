package keyspace

import (
	"fmt"
	"maps"
	"slices"
	"testing"
)

// auditedData has a large value of each type, named after it, and a string that expires.
type auditedData struct {
	db     *DB
	hash   *Hash
	set    *Set
	zset   *ZSet
	list   *List
	stream *Stream
	group  *StreamGroup
	timed  *header
}

func newAuditedData(ks *Keyspace) (d auditedData) {
	d.db = ks.DB(2)
	d.hash, _ = d.db.HashForWrite([]byte("hash"))
	d.set, _ = d.db.SetForWrite([]byte("set"))
	d.zset, _ = d.db.ZSetForWrite([]byte("zset"))
	d.list, _ = d.db.ListForWrite([]byte("list"))
	d.stream, _ = d.db.StreamForWrite([]byte("stream"))
	d.group, _ = d.stream.CreateGroup([]byte("g"), StreamID{}, 0)
	consumer, _ := d.group.CreateConsumer([]byte("c"), 0)
	for i := range 2000 {
		name, id := fmt.Append(nil, "element", i), StreamID{1, uint64(2 * i)}
		d.hash.SetWithExpiry(name, name, int64(100+2*i))
		d.set.Add(name)
		d.zset.Set(name, float64(i))
		d.list.Push(false, name)
		_ = d.stream.Add(id, [][]byte{name, name})
		d.group.Assign(id, consumer, int64(2*i), 1)
		d.stream.Record([]byte("p"), name, id)
	}
	d.group.EachClaimable(func(StreamID, StreamPending) bool { return false })
	d.db.SetString([]byte("timed"), nil)
	d.db.SetExpire([]byte("timed"), 5000)
	d.timed = d.db.peek([]byte("timed"))
	return d
}

func inconsistentKeys(ks *Keyspace) (names []string, steps int) {
	found := map[string]bool{}
	for a := (Audit{Report: func(_ int, name []byte) { found[string(name)] = true }}); !a.Step(ks, 16<<10); {
		steps++
	}
	return slices.Sorted(maps.Keys(found)), steps
}

// misplace exchanges two buckets, so that a scan still returns their records and a lookup does not.
func misplace(t *table) {
	for i := uint64(0); i < 40; i += 2 {
		*t.at(i), *t.at(i + 1) = *t.at(i + 1), *t.at(i)
	}
}

func TestAuditFindsWhatTheChecksumDoesNot(t *testing.T) {
	for name, c := range map[string]struct {
		key    string
		damage func(d auditedData)
	}{
		"score in a leaf":        {"zset", func(d auditedData) { d.zset.large.tree.root.kids[0].node.kids[3].node.scores[5] += 0.5 }},
		"score in an inner node": {"zset", func(d auditedData) { d.zset.large.tree.root.scores[1] += 0.5 }},
		"size of a subtree":      {"zset", func(d auditedData) { d.zset.large.tree.root.kids[0].node.kids[3].size += 64 }},
		"buckets of a zset":      {"zset", func(d auditedData) { misplace(&d.zset.large.table) }},
		"schedule of fields":     {"hash", func(d auditedData) { d.hash.times.order.chunks[2][7].key.at++ }},
		"last expiry of fields":  {"hash", func(d auditedData) { d.hash.times.last = 1 }},
		"schedule of hashes":     {"hash", func(d auditedData) { d.db.hashes.chunks[0][0].key.at++ }},
		"backward length":        {"list", func(d auditedData) { b := d.list.node(1).b; b[len(b)-1]-- }},
		"first ID":               {"stream", func(d auditedData) { d.stream.first.Seq++ }},
		"counts of a block":      {"stream", func(d auditedData) { d.stream.blocks.chunks[0][1].val.setCounts(99, 1) }},
		"consumer's entries":     {"stream", func(d auditedData) { d.group.numbers[0].pending.chunks[1][3].key.Seq++ }},
		"released entries":       {"stream", func(d auditedData) { d.group.released++ }},
		"claim index":            {"stream", func(d auditedData) { d.group.byTime.chunks[1][3].key.time++ }},
		"idempotent IDs":         {"stream", func(d auditedData) { d.stream.producers.byName.chunks[0][0].val.byIID.chunks[0][3].key = []byte("x") }},
		"table of expiries":      {"timed", func(d auditedData) { *d.db.expiresOf(d.db.hash(d.timed.keyBytes())).at(0) = bucket{} }},
		"bound of expiries": {"timed", func(d auditedData) {
			d.db.TakeDue(6000, nil) // and the key is not deleted
		}},
		"buckets of a set":  {"set", func(d auditedData) { misplace(&d.set.members.table) }},
		"buckets of a hash": {"hash", func(d auditedData) { misplace(&d.hash.fields.table) }},
	} {
		for _, slots := range []bool{false, true} {
			ks := New(Config{Slots: slots})
			d := newAuditedData(ks)
			if found, steps := inconsistentKeys(ks); len(found) > 0 || steps < 100 {
				t.Fatalf("intact data: %q in %d steps", found, steps)
			}
			c.damage(d)
			if found, _ := inconsistentKeys(ks); !slices.Equal(found, []string{c.key}) {
				t.Errorf("%s, slots %v: found %q", name, slots, found)
			}
			ks.Close()
		}
	}
}

func TestWrongLengthChangesTheChecksum(t *testing.T) {
	ks := New(Config{})
	defer ks.Close()
	d := newAuditedData(ks)
	for i, damage := range []func(){func() { d.hash.fields.count++ }, func() { d.set.members.count-- }, func() { d.stream.length++ }} {
		before := sumsByTallier(ks)
		if damage(); sumsByTallier(ks).equal(before) {
			t.Errorf("length %d is not checked", i)
		}
	}
}
