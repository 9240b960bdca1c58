package datatype

import (
	"bytes"
	"slices"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/data/rdb"
)

// ArgsPerCommand is the most elements' arguments in one of Commands. It is even, for those that come in pairs.
const ArgsPerCommand = 1024

// Commands returns the commands that make a key with its expiry where there is none. Unlike a Writer's, they are
// the same in any process, and readable where possible. It forgets when a stream's consumers were active, so the
// keyspace must be the caller's own copy.
func Commands(ref keyspace.Ref) (commands [][]Bytes, err error) {
	key := bytes.Clone(ref.Key())
	add := func(name string, args ...Bytes) {
		commands = append(commands, append([]Bytes{Bytes(name), key}, args...))
	}
	if d := types[ref.Type()]; d.command == nil {
		for some := range slices.Chunk(sortedElements(ref), ArgsPerCommand) {
			add(d.adder, some...)
		}
	} else {
		name, args, err := d.command(ref)
		if err != nil {
			return nil, err
		}
		add(name, args...)
	}
	for left := FieldExpiries(ref); len(left) > 0; {
		at := left[0].At
		var names []Bytes
		for ; len(left) > 0 && left[0].At == at && len(names) < ArgsPerCommand; left = left[1:] {
			names = append(names, left[0].Name)
		}
		add("HPEXPIREAT", append([]Bytes{number(at), Bytes("FIELDS"), number(int64(len(names)))}, names...)...)
	}
	if at := ref.ExpireAt(); at != keyspace.NoExpire {
		add("PEXPIREAT", number(at))
	}
	return commands, nil
}

func stringCommand(ref keyspace.Ref) (string, []Bytes, error) {
	return "SET", []Bytes{bytes.Clone(ref.Str())}, nil
}

// streamCommand restores a stream with its groups and their pending entries.
func streamCommand(ref keyspace.Ref) (string, []Bytes, error) {
	forgetActive(ref.Stream())
	dump, err := rdb.AppendDump(nil, ref, 0)
	return "RESTORE", []Bytes{Bytes("0"), dump}, err
}

// forgetActive keeps a stream's dump readable by Redis 7.0, whose form has no place for when a consumer was last
// active. That time is no logical state.
func forgetActive(s *keyspace.Stream) {
	s.EachGroup(func(g *keyspace.StreamGroup) bool {
		g.EachConsumer(func(c *keyspace.StreamConsumer) bool {
			c.ActiveTime = c.SeenTime
			return true
		})
		return true
	})
}
