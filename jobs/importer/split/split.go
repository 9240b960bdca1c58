// Package split turns a write that a source has replicated into writes that each concern one shard.
//
// It relies on the write having succeeded at the source, which replicates no others. Most writes go to the shard of their
// keys, to all shards, or key by key. The rest are a Transfer: they compute one key from keys of other shards.
package split

import (
	"errors"
	"slices"
	"sync"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/internal/resp"
)

// ErrUnsplittable means that a write changes keys of several shards in a way that this package cannot reproduce.
var ErrUnsplittable = errors.New("it changes keys of several shards and cannot be split")

// Part is a command for one shard, in the database of the original write.
type Part struct {
	Shard int
	Args  [][]byte
}

// Plan is what replaces a write. It is valid until the next call of Split.
type Plan struct {
	Transfer *Transfer // nil: there is none
	Parts    []Part    // follow the Transfer, and depend on no other shard
	Key      []byte    // the write's first key; nil: it has none
	Spans    bool      // its keys are on several shards
}

// Splitter splits writes for shards numbered from 0. It is for one goroutine.
type Splitter struct {
	Shards int
	Owner  func(key []byte) int

	keys  []command.KeyPos
	parts []Part
}

var table = sync.OnceValue(func() *command.Table { return command.NewTable(command.Data()) })

func request(name string, args ...[]byte) [][]byte { return append([][]byte{[]byte(name)}, args...) }

// Split plans a write in a database. An unknown or malformed command goes to all shards, which run or refuse it.
func (s *Splitter) Split(db int, args [][]byte) (p Plan, err error) {
	s.keys, s.parts = s.keys[:0], s.parts[:0]
	cmd, unknown := table().Lookup(args)
	if unknown == nil {
		s.keys, _ = cmd.AppendKeys(s.keys, args)
	}
	if len(s.keys) == 0 {
		for shard := range s.Shards {
			s.parts = append(s.parts, Part{shard, args})
		}
		return Plan{Parts: s.parts}, nil
	}
	p.Key = args[s.keys[0].Index]
	first := s.Owner(p.Key)
	p.Spans = slices.ContainsFunc(s.keys[1:], func(k command.KeyPos) bool { return s.Owner(args[k.Index]) != first })
	if p.Spans || s.Shards > 1 && len(s.keys) > 1 && len(sortPatterns(cmd, args)) > 0 {
		p.Transfer, err = s.across(db, cmd, args)
	} else {
		s.parts = append(s.parts, Part{first, args})
	}
	p.Parts = s.parts
	return p, err
}

// add appends a part whose first argument is its key.
func (s *Splitter) add(name string, args ...[]byte) {
	s.parts = append(s.parts, Part{s.Owner(args[0]), request(name, args...)})
}

// across splits a write whose keys may be on several shards.
func (s *Splitter) across(db int, cmd *command.Command, args [][]byte) (*Transfer, error) {
	t := &Transfer{DB: db, Key: args[2]}
	switch cmd.Name {
	case "del", "unlink", "mset", "msetnx", "json.mset":
		name := cmd.Name
		if name == "msetnx" { // which may name a key twice
			name = "mset"
		}
		for part := range slices.Chunk(args[1:], s.keys[1].Index-1) {
			s.add(name, part...)
		}
		return nil, nil
	case "msetex":
		options := slices.DeleteFunc(slices.Clone(args[min(len(args), 2+2*len(s.keys)):]), func(o []byte) bool { return command.EqualFold(o, "NX") })
		for _, k := range s.keys {
			s.add("SET", slices.Concat(args[k.Index:min(len(args), k.Index+2)], options)...)
		}
		return nil, nil
	case "smove":
		s.add("SREM", args[1], args[3])
		s.add("SADD", args[2], args[3])
		return nil, nil
	case "pfcount": // of several keys, it changes none
		return nil, nil
	case "rpoplpush", "brpoplpush", "lmove", "blmove":
		pop, index, push := "RPOP", "-1", "LPUSH"
		if len(args) >= 5 && command.EqualFold(args[3], "LEFT") {
			pop, index = "LPOP", "0"
		}
		if len(args) >= 5 && command.EqualFold(args[4], "RIGHT") {
			push = "RPUSH"
		}
		t.run = func(w *work) error { return w.pushElement(args[1], index, push) }
		s.add(pop, args[1])
	case "rename", "renamenx":
		t.run = func(w *work) error { return w.copyValue(args[1], true) }
		s.add("DEL", args[1])
	case "copy":
		for i := 3; i+1 < len(args); i++ {
			if n, ok := resp.ParseInt(args[i+1]); ok && command.EqualFold(args[i], "DB") {
				t.DB = int(n)
			}
		}
		t.run = func(w *work) error { return w.copyValue(args[1], false) }
	default:
		return s.computed(db, cmd, args)
	}
	return t, nil
}

// computed is the Transfer of a command that changes one key and only reads the others, such as SUNIONSTORE.
func (s *Splitter) computed(db int, cmd *command.Command, args [][]byte) (*Transfer, error) {
	var inputs, outputs [][]byte
	for _, k := range s.keys {
		if k.Flags&command.KeyOW == 0 {
			inputs = append(inputs, args[k.Index])
		}
		if k.Flags&command.KeyRO == 0 {
			outputs = append(outputs, args[k.Index])
		}
	}
	if len(outputs) != 1 {
		return nil, ErrUnsplittable
	}
	return &Transfer{DB: db, Key: outputs[0], run: func(w *work) error { return w.compute(cmd, args, inputs) }}, nil
}
