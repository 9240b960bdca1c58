package snapshot

import (
	"context"
	"fmt"
	"regexp"
	"strings"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/node/keyspace"
)

// describeSlots sets the slots that the data says it owns, or else those that the caller has named.
func (s *Shard) describeSlots(ks *keyspace.Keyspace, named string) {
	s.Slots = named
	if o := ks.Ownership(); o != nil {
		s.Slots, s.Sharded = o.Owned().String(), true
	}
}

// RefusePartial returns an error that wraps etcdfence.ErrSharded if the snapshot holds only some of
// its cluster's slots.
func (m *Manifest) RefusePartial() error {
	for i := range m.Shards {
		if s := &m.Shards[i]; s.Sharded && s.Slots != slot.All().String() {
			return fmt.Errorf("snapshot %s: %w", m.Name, partial(s.Shard))
		}
	}
	return nil
}

func partial(shard int) error {
	return fmt.Errorf("%w, and this is only the data of shard %d: importing and restoring do not support sharded clusters", etcdfence.ErrSharded, shard)
}

// dropOwnership turns imported data into that of a new cluster, which must have all slots. Error: etcdfence.ErrSharded.
func dropOwnership(ks *keyspace.Keyspace) error {
	if o := ks.Ownership(); o != nil && o.Owned() != slot.All() {
		return partial(o.Shard())
	}
	ks.SetOwnership(nil)
	return nil
}

var automaticForm = regexp.MustCompile(`^` + automaticPrefix + `\d{4}-\d{8}T\d{6}\.\d{3}Z$`)

// listFor is List without the automatic snapshots of other shards. They are most of a sharded cluster's,
// and one that is damaged or of a newer version is no concern of this shard.
func (r *Repo) listFor(ctx context.Context, shard int) ([]Summary, error) {
	return r.list(ctx, func(name string) bool {
		return strings.HasPrefix(name, automaticOf(shard)) || !automaticForm.MatchString(name)
	})
}

// slotsReader is a Head that also knows the shards' moves, as *etcdfence.Shard does.
type slotsReader interface {
	Slots(context.Context) (etcdfence.Slots, error)
}

var _ slotsReader = (*etcdfence.Shard)(nil)

// pinned returns what the targets of a shard's moves may still read: the log after an entry, and the last
// of the good snapshots up to that entry. It is nil if there is no such move.
//
// It must be called after the snapshots were listed. A move that is published later starts to read
// after all of them.
func pinned(ctx context.Context, shard int, head Head, good []Summary) (*retained, error) {
	reader, ok := head.(slotsReader)
	if !ok {
		return nil, nil
	}
	slots, err := reader.Slots(ctx)
	if err != nil || slots[shard] == nil {
		return nil, err
	}
	after, needed := slots[shard].LogNeeded()
	if !needed {
		return nil, nil
	}
	pin := &retained{}
	for _, c := range partsOf(good, shard) {
		if seq := c.shard.Position.Seq; seq <= after {
			*pin = retained{after: seq, snapshots: []candidate{c}}
		}
	}
	return pin, nil
}
