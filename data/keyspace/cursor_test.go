package keyspace

import (
	"testing"

	"pgregory.net/rapid"
)

func TestCursorFormats(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		ks := New(Config{Databases: 1, Slots: true, HashSeed: NewHashSeed(rapid.String().Draw(t, "secret"))})
		below := func(bits int) uint64 { return rapid.Uint64Max(1<<bits-1).Draw(t, "bits") }
		table, slots := ks.ElementCursors(), ks.KeyCursors()
		for _, c := range []struct {
			format, other CursorFormat
			point, limit  uint64
		}{
			{table, slots, below(33), 1e14},
			{slots, table, below(38), 1 << 53},
			{slots, table, below(24)<<28 | below(14), 1 << 53},
			{table.Short(), slots, below(24), 1 << 31},
			{table.Short(), slots, below(33), 1e14},
			{slots.Short(), table, below(38), 1e14},
			{slots.Short(), table, below(24)<<28 | below(14), 1e14},
		} {
			cursor, ok := c.format.Encode(c.point)
			if back, own := c.format.Decode(cursor); !ok || !own || back != c.point || cursor >= c.limit || (cursor == 0) != (c.point == 0) {
				t.Fatalf("%+v: cursor %d (%v) decodes to %d (%v)", c, cursor, ok, back, own)
			}
			if point, _ := c.other.Decode(cursor); point != 0 {
				t.Fatalf("%+v: the other format accepts %d", c, cursor)
			}
			flipped := c.format
			flipped.short = !flipped.short
			if back, _ := flipped.Decode(cursor); back != c.point {
				t.Fatalf("%+v: a node at another level reads %d as %d", c, cursor, back)
			}
			untagged := below(44)
			if !c.format.bySlot && untagged < 1<<31 {
				untagged %= 1 << 24 // the others are short cursors
			}
			if point, _ := c.format.Decode(untagged); point != 0 {
				t.Fatalf("%+v accepts a cursor without a tag", c)
			}
			huge := below(60)
			cursor, ok = c.format.Encode(huge)
			if back, _ := c.format.Decode(cursor); ok && back != huge {
				t.Fatalf("%+v: point %d is truncated to %d", c, huge, back)
			}
		}
		if cursor, _ := table.Encode(below(16)); cursor%(1<<17) != 0 {
			t.Fatalf("a version without tags would not restart at %d", cursor)
		}
	})
}
