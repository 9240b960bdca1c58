package changes

import (
	"bytes"
	"slices"
	"strconv"
	"strings"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/datatype"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/wal"
)

// The diffs of the types whose elements have names. Every argument of an effect is treated as a possible name, and is
// looked up before and after. That needs no knowledge of a command's options.

// element is the state of a field or member.
type element[T comparable] struct {
	name   Bytes
	state  T
	exists bool
}

// elementsDiff reports those of the named elements that differ after the effect. A collection of length n is read by
// before now, and by after later. upsert encodes the new and changed elements.
func elementsDiff[T comparable](names [][]byte, n int, before func([]byte) (T, bool), after func(keyspace.Ref, []byte) (T, bool), upsert func(*Edit, []element[T])) diff {
	names = slices.CompactFunc(slices.SortedFunc(slices.Values(names), bytes.Compare), bytes.Equal)
	old := make([]element[T], len(names))
	for i, name := range names {
		state, exists := before(name)
		old[i] = element[T]{name, state, exists}
	}
	return func(e *Edit, ref keyspace.Ref) bool {
		var changed []element[T]
		for _, was := range old {
			switch state, exists := after(ref, was.name); {
			case !exists && was.exists:
				e.Deletes = append(e.Deletes, clone(was.name))
				n--
			case exists && !was.exists:
				n++
				fallthrough
			case exists && state != was.state:
				changed = append(changed, element[T]{was.name, state, true})
			}
		}
		if len(changed) > 0 {
			upsert(e, changed)
		}
		return n == e.Length
	}
}

func hashDiff(names [][]byte, before *keyspace.Hash) diff {
	type field struct {
		value     string
		expiresAt int64
	}
	get := func(h *keyspace.Hash, name []byte) (field, bool) {
		value, ok := h.Get(name)
		if !ok {
			return field{}, false
		}
		return field{string(value), h.ExpireAt(name)}, true
	}
	return elementsDiff(names, before.Len(),
		func(name []byte) (field, bool) { return get(before, name) },
		func(ref keyspace.Ref, name []byte) (field, bool) { return get(ref.Hash(), name) },
		func(e *Edit, changed []element[field]) {
			var pairs [][2]Bytes
			var expiries []datatype.FieldExpiry
			for _, f := range changed {
				if pairs = append(pairs, [2]Bytes{f.name, Bytes(f.state.value)}); f.state.expiresAt != keyspace.NoExpire {
					expiries = append(expiries, datatype.FieldExpiry{Name: f.name, At: f.state.expiresAt})
				}
			}
			e.Upserts, e.FieldsExpireAt = JSON(datatype.Fields(pairs)), datatype.ExpiriesJSON(expiries)
		})
}

func setDiff(names [][]byte, before *keyspace.Set) diff {
	type member struct{}
	return elementsDiff(names, before.Len(),
		func(name []byte) (member, bool) { return member{}, before.Contains(name) },
		func(ref keyspace.Ref, name []byte) (member, bool) { return member{}, ref.Set().Contains(name) },
		func(e *Edit, changed []element[member]) {
			var members []Bytes
			for _, m := range changed {
				members = append(members, m.name)
			}
			e.Upserts = JSON(members)
		})
}

func zsetDiff(names [][]byte, before *keyspace.ZSet) diff {
	return elementsDiff(names, before.Len(), before.Score,
		func(ref keyspace.Ref, name []byte) (float64, bool) { return ref.ZSet().Score(name) },
		func(e *Edit, changed []element[float64]) {
			var pairs [][2]any
			for _, m := range changed {
				pairs = append(pairs, datatype.Scored(m.name, m.state))
			}
			e.Upserts = JSON(pairs)
		})
}

// rangeReaders maps the effects that remove a range of a sorted set to the commands that read the same range.
var rangeReaders = map[string]string{"zremrangebyrank": "zrange", "zremrangebyscore": "zrangebyscore", "zremrangebylex": "zrangebylex"}

// readRange runs one of rangeReaders with the arguments of an effect, and returns the members.
func (d differ) readRange(reader string, f wal.Effect) (members [][]byte) {
	out := resp.Writer{Proto: 2}
	cmd := table().Find([]byte(reader))
	cmd.Handler(&command.Ctx{Args: append([][]byte{[]byte(reader)}, f.Args[1:]...), Cmd: cmd, KS: d.data, DB: f.DB, Mode: command.Replay, Out: &out})
	_, rest, _ := bytes.Cut(out.B, []byte("\r\n")) // the header of an array of bulk strings
	for len(rest) > 0 {
		header, body, _ := bytes.Cut(rest, []byte("\r\n"))
		n := number(header[1:])
		members, rest = append(members, body[:n]), body[n+len("\r\n"):]
	}
	return members
}

// streamDiff relies on entries being immutable, and on new ones coming last. Consumer groups are not part of a value.
func streamDiff(name string, args [][]byte, before *keyspace.Stream) diff {
	n, last := before.Len(), before.LastID()
	var atRisk []keyspace.StreamID
	switch name {
	case "xdel":
		for _, arg := range args[2:] {
			ms, seq, _ := strings.Cut(string(arg), "-")
			var id keyspace.StreamID
			id.MS, _ = strconv.ParseUint(ms, 10, 64)
			id.Seq, _ = strconv.ParseUint(seq, 10, 64)
			if before.Has(id) {
				atRisk = append(atRisk, id)
			}
		}
		slices.SortFunc(atRisk, keyspace.StreamID.Compare)
		atRisk = slices.Compact(atRisk)
	case "xadd", "xtrim":
		atRisk = trimCandidates(args, before)
	}
	return func(e *Edit, after keyspace.Ref) bool {
		for _, id := range atRisk {
			if !after.Stream().Has(id) {
				e.Deletes = append(e.Deletes, id.Append(nil))
			}
		}
		var added [][2]any
		if next, ok := last.Next(); ok {
			added = datatype.Entries(after.Stream(), next)
		}
		if len(added) > 0 {
			e.Upserts = JSON(added)
		}
		return n+len(added)-len(e.Deletes) == e.Length
	}
}

// trimCandidates lists the entries that an XADD or XTRIM may remove. Every trim is logged as MAXLEN = n [ACKED].
func trimCandidates(args [][]byte, s *keyspace.Stream) (ids []keyspace.StreamID) {
	if len(args) < 5 || !command.EqualFold(args[2], "MAXLEN") {
		return nil
	}
	acked := len(args) > 5 && command.EqualFold(args[5], "ACKED")
	excess := s.Len() + 1 - number(args[4]) // XADD adds an entry first
	s.Range(keyspace.StreamID{}, keyspace.MaxStreamID, func(e *keyspace.StreamEntry) bool {
		if !acked || !s.PendingInAny(e.ID) {
			ids = append(ids, e.ID)
		}
		return len(ids) < excess
	})
	return ids
}

// number reads an integer argument that the primary has already validated.
func number(arg []byte) int {
	n, _ := strconv.Atoi(string(arg))
	return n
}
