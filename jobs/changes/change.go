// Package changes turns a shard's log into a stream of committed changes, and finds those of one key. It reads object
// storage and etcd alone, so a slow reader costs the nodes nothing.
//
// A Change is one unit of the log: a command, transaction or script. Changes come in the order of the log, each with
// the Position after it. The same Options from the same Position give the same changes in any process, within a
// snapshot too. That is what lets a Sink take each exactly once.
//
// A sharded cluster has a log for each shard, and a Position has a component for each. The logs are merged as they are
// read, so two runs may interleave them differently. In every run, a shard's changes are in the order of its log, and
// those after it has acquired a slot follow the previous owner's changes of that slot. A move is not a change.
//
// An entry that acquires slots waits until the source's reader has passed the fence, so each key's changes
// stay in order. Units of a move are applied to the reader's data, and not reported.
//
// A delta is what one effect did to one key. The reader applies each effect to its own copy of the data, and
// looks up only the elements that the effect names, before and after. If the lengths do not add up, or the
// effect is unknown, it sends the whole value.
//
// # Memory
//
// A snapshot is built and sorted in temporary files. Values and deltas hold the selected keys in a logslice.Subset.
// Before an entry that computes one of them from other keys, or swaps in another database, the reader borrows those: it
// rebuilds them from storage as of the previous entry, with those that the next entries will need.
//
// A [Budget] is charged for what a stream holds. Keys that may be many are rebuilt on disk first, so a stream is refused
// before it loads them. One that outgrows the Budget drops what it has borrowed, and otherwise ends between two changes.
//
// # History
//
// A key's history reads only the segments whose filter may contain the key. In a sharded cluster, it orders
// the shards' parts by the slot's generation.
package changes

import (
	"bytes"
	"iter"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/data/datatype"
	"github.com/redoubtdb/redoubt/internal/slot"
)

// CauseSnapshot is the Cause of what existed when a stream began. The others are those of wal.Cause.
const CauseSnapshot = "snapshot"

// Change is what was done in one step. It shares no memory with the log.
type Change struct {
	Position Position  `json:"position"`
	Shard    *int      `json:"shard,omitempty"` // whose log Seq counts in; nil unless the cluster is sharded
	Seq      uint64    `json:"seq"`
	Index    int       `json:"index"` // in the entry or snapshot, from 0
	Time     time.Time `json:"time"`  // of the entry; in a snapshot, of reading it
	Cause    string    `json:"cause"`
	User     string    `json:"user,omitempty"` // this and the next two are printable.Line
	Client   string    `json:"client,omitempty"`
	Address  string    `json:"address,omitempty"`
	Effects  []Effect  `json:"effects"`
	Values   []Value   `json:"values,omitempty"`
}

// Effect is a command whose outcome depends on nothing but the data. In a filtered stream, it names no excluded key.
type Effect struct {
	DB      int     `json:"db"`
	Keys    []Bytes `json:"keys"` // that it changes
	Command []Bytes `json:"command"`
	Expired bool    `json:"expired,omitempty"` // the time of the key or fields had come, whoever's command has met it
	Deltas  []Delta `json:"deltas,omitempty"`  // with Options.Deltas
	// Slots limits a flush or swap in the stream of a sharded cluster to the slots that its shard owned.
	Slots *slot.Set `json:"slots,omitempty"`
}

// AppendJSON appends the change as a line.
func (c *Change) AppendJSON(dst []byte) []byte {
	for part := range c.JSONParts() {
		dst = append(dst, part...)
	}
	return dst
}

// JSONParts yields the change's line with at most one effect in each part. In a snapshot, one change has a whole key,
// and encoding it at once would take several times the value's memory.
func (c *Change) JSONParts() iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		if len(c.Effects) <= 1 {
			yield(append(JSON(c), '\n'))
			return
		}

		// Without values, the effects are the last field.
		head := *c
		head.Effects, head.Values = []Effect{}, nil
		part := bytes.TrimSuffix(JSON(&head), []byte("]}"))
		for i := range c.Effects {
			if !yield(part) || !yield(JSON(&c.Effects[i])) {
				return
			}
			part = []byte(",")
		}

		if len(c.Values) > 0 {
			yield(slices.Concat([]byte(`],"values":`), JSON(c.Values), []byte("}\n")))
			return
		}
		yield([]byte("]}\n"))
	}
}

// size is about how many bytes the change takes.
func (c *Change) size() int {
	n := 0
	for _, f := range c.Effects {
		n += sizeOf(f.Command)
		for i := range f.Deltas {
			n += f.Deltas[i].size()
		}
	}
	for _, v := range c.Values {
		n += len(v.Key) + len(v.Value) + len(v.FieldsExpireAt)
	}
	return n
}

// perElement is the overhead of one element of a slice, for size estimates.
const perElement = 24

func sizeOf(all []Bytes) (n int) {
	for _, b := range all {
		n += perElement + len(b)
	}
	return n
}

// JSON encodes what is made of this package's types, all of which can be.
func JSON(v any) []byte { return datatype.Marshal(v) }

// Bytes is a byte string. In JSON it is a string if it is text, and else {"base64": "..."}.
type Bytes = datatype.Bytes
