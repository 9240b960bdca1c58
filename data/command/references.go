package command

import (
	"bytes"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/data/replyset"
	"github.com/redoubtdb/redoubt/internal/resp"
)

// Referrer hears which parts of a reply are stored data, so that the log can name that data instead of copying it.
type Referrer interface {
	// Refer says that Out.B[from:to] is what Values returns for src after the unit's effects so far.
	Refer(src replyset.Source, from, to int)
}

// refer tells the Referrer about the reply from an offset on. It precedes the effect that changes the data.
func (c *Ctx) refer(from int, src replyset.Source) {
	if c.Referrer != nil {
		src.DB = c.DB
		c.Referrer.Refer(src, from, len(c.Out.B))
	}
}

// referElements is refer for n elements from one end of a list.
func (c *Ctx) referElements(from int, key []byte, front bool, n int) {
	c.refer(from, replyset.Source{Kind: replyset.Elements, Key: key, Count: n, Style: styleIf(!front, replyset.Reversed)})
}

// referRemoved tells the Referrer that the reply from an offset on has the members which the next effect removes. It
// returns where they end.
func (c *Ctx) referRemoved(from int, members [][]byte) (to int) {
	if c.Referrer == nil || !c.Out.Complete() {
		return from
	}
	to = from
	for _, m := range members {
		to += len("$\r\n\r\n") + len(c.digits(int64(len(m)))) + len(m)
	}
	c.Referrer.Refer(replyset.Source{Kind: replyset.Removed}, from, to)
	return to
}

// afterHeader returns where the elements start of the aggregate at an offset of the reply.
func (c *Ctx) afterHeader(at int) int { return at + bytes.IndexByte(c.Out.B[at:], '\n') + 1 }

func styleIf(on bool, s replyset.Style) replyset.Style {
	if on {
		return s
	}
	return 0
}

// Values implements replyset.Values. As in a replay, time plays no part. What it returns is part of the log's format.
type Values struct {
	KS *keyspace.Keyspace

	next [][]byte // the effect that is applied next; nil: there is none
	out  resp.Writer
}

// Append implements replyset.Values.
func (v *Values) Append(b []byte, src replyset.Source, limit int) ([]byte, bool) {
	v.out = resp.Writer{B: b, Limit: len(b) + limit}
	ok := v.write(src) && !v.out.Over
	return v.out.B, ok
}

func (v *Values) write(src replyset.Source) bool {
	if src.Kind == replyset.Removed {
		for i := 2; i < len(v.next); i++ {
			v.bulk(v.next[i])
		}
		return len(v.next) > 2
	}
	if src.DB >= v.KS.NumDBs() {
		return false
	}
	switch ref, found := v.KS.DB(src.DB).Lookup(src.Key); {
	case !found:
		return false
	case src.Kind == replyset.String && ref.Type() == keyspace.TypeString:
		v.bulk(ref.Str())
	case src.Kind == replyset.Field && ref.Type() == keyspace.TypeHash:
		value, found := ref.Hash().Get(src.Field)
		return found && v.bulk(value)
	case src.Kind == replyset.Hash && ref.Type() == keyspace.TypeHash:
		ref.Hash().Each(func(field, value []byte) bool { return v.bulk(field) && v.bulk(value) })
	case src.Kind == replyset.Members && ref.Type() == keyspace.TypeSet:
		ref.Set().Each(v.bulk)
	case src.Kind == replyset.Elements && ref.Type() == keyspace.TypeList:
		return v.elements(ref.List(), src)
	case src.Kind == replyset.Ranks && ref.Type() == keyspace.TypeZSet:
		return v.ranks(ref.ZSet(), src)
	default:
		return false
	}
	return true
}

func (v *Values) bulk(b []byte) bool {
	v.out.Bulk(b)
	return !v.out.Over
}

func (v *Values) elements(l *keyspace.List, src replyset.Source) bool {
	it := l.Iterate(src.Style&replyset.Reversed == 0)
	for range src.Count {
		if e, ok := it.Next(); !ok || !v.bulk(e) {
			return false
		}
	}
	return true
}

func (v *Values) ranks(z *keyspace.ZSet, src replyset.Source) bool {
	if src.Count == 0 || src.Count > z.Len() {
		return false
	}
	rank, each := 0, z.Range
	if src.Style&replyset.Reversed != 0 {
		rank, each = z.Len()-src.Count, z.RangeBack
	}
	if src.Style&replyset.RESP3 != 0 {
		v.out.Proto = 3
	}
	each(rank, src.Count, func(member []byte, score float64) bool {
		if src.Style&replyset.Paired != 0 {
			v.out.Array(2)
		}
		v.out.Bulk(member)
		v.out.Double(score)
		return !v.out.Over
	})
	return true
}
