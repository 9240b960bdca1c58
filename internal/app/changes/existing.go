package changes

import (
	"bytes"
	"context"
	"slices"
	"strconv"
	"time"

	"github.com/redoubtdb/redoubt/node/command"
	"github.com/redoubtdb/redoubt/node/keyspace"
	"github.com/redoubtdb/redoubt/snapshot/rdb"
)

// existing delivers what is left of the snapshot: libraries by name, then keys by database and name. A position
// counts in this order, wanted or not, so the order must stay the same in later versions.
func (s *Stream) existing(ctx context.Context, out *batcher) error {
	at, now := Position{Entry: s.base, Snapshot: true}, time.Now().UTC().Truncate(time.Millisecond)
	due := func() bool {
		at.Done++
		return at.Done > s.start.Done
	}
	add := func(effects []Effect, values []Value) error {
		return out.add(ctx, Change{Position: at, Seq: at.Entry.Seq, Index: at.Done - 1, Time: now, Cause: CauseSnapshot, Effects: effects, Values: values})
	}
	for _, code := range s.data.Libraries().All() {
		if !due() || !s.filter.wantsLibraries() {
			continue
		}
		if err := add([]Effect{{Keys: []Bytes{}, Command: []Bytes{Bytes("FUNCTION"), Bytes("LOAD"), Bytes(code)}}}, nil); err != nil {
			return err
		}
	}
	var scratch differ
	if s.o.Deltas {
		scratch.data = keyspace.New(keyspace.Config{Databases: s.data.NumDBs()})
		defer scratch.data.Close()
		scratch.replay = command.NewReplayer(table(), scratch.data, nil)
	}
	for n := range s.data.NumDBs() {
		if !s.filter.wantsDB(n) {
			at.Done += s.data.DB(n).Len()
			continue
		}
		for _, ref := range sorted(s.data.DB(n)) {
			if !due() || !s.filter.wantsKey(ref.Key()) {
				continue
			}
			effects, err := recreate(n, ref)
			if err == nil && s.o.Deltas {
				err = scratch.rebuild(effects)
			}
			if err != nil {
				return err
			}
			var values []Value
			if s.o.Values {
				values = []Value{{DB: n, Key: effects[0].Keys[0], Effect: len(effects) - 1}}
				values[0].fill(s.data, s.o.MaxValue)
			}
			if err := add(effects, values); err != nil {
				return err
			}
		}
	}
	out.To = Position{Entry: s.base}
	return out.flush()
}

func sorted(db *keyspace.DB) []keyspace.Ref {
	refs := make([]keyspace.Ref, 0, db.Len())
	db.Each(func(_ []byte, ref keyspace.Ref) bool {
		refs = append(refs, ref)
		return true
	})
	slices.SortFunc(refs, func(a, b keyspace.Ref) int { return bytes.Compare(a.Key(), b.Key()) })
	return refs
}

// adders are the commands that take a type's elements.
var adders = map[keyspace.Type]string{
	keyspace.TypeList: "RPUSH", keyspace.TypeSet: "SADD", keyspace.TypeHash: "HSET", keyspace.TypeZSet: "ZADD",
}

// elementsPerEffect is even, for those that come in pairs.
const elementsPerEffect = 1024

// forgetActive keeps a stream's dump readable by Redis 7.0, whose form has no place for when a consumer was last
// active. That time is no logical state, and the data is this process's own copy.
func forgetActive(s *keyspace.Stream) {
	s.EachGroup(func(g *keyspace.StreamGroup) bool {
		g.EachConsumer(func(c *keyspace.StreamConsumer) bool {
			c.ActiveTime = c.SeenTime
			return true
		})
		return true
	})
}

// recreate returns the effects that make a key where there is none.
func recreate(db int, ref keyspace.Ref) (effects []Effect, err error) {
	key := clone(ref.Key())
	add := func(name string, args ...Bytes) {
		effects = append(effects, Effect{DB: db, Keys: []Bytes{key}, Command: append([]Bytes{Bytes(name), key}, args...)})
	}
	switch adder := adders[ref.Type()]; {
	case ref.Type() == keyspace.TypeString:
		add("SET", clone(ref.Str()))
	case adder != "":
		for some := range slices.Chunk(elements(ref), elementsPerEffect) {
			add(adder, some...)
		}
	default: // a stream, with its groups and what is pending in them
		forgetActive(ref.Stream())
		dump, err := rdb.AppendDump(nil, ref, 0)
		if err != nil {
			return nil, err
		}
		add("RESTORE", Bytes("0"), dump)
	}
	for left := fieldExpiries(ref); len(left) > 0; {
		at := left[0].at
		var names []Bytes
		for ; len(left) > 0 && left[0].at == at && len(names) < elementsPerEffect; left = left[1:] {
			names = append(names, left[0].name)
		}
		add("HPEXPIREAT", append([]Bytes{strconv.AppendInt(nil, at, 10), Bytes("FIELDS"), Bytes(strconv.Itoa(len(names)))}, names...)...)
	}
	if at := ref.ExpireAt(); at != keyspace.NoExpire {
		add("PEXPIREAT", strconv.AppendInt(nil, at, 10))
	}
	return effects, nil
}
