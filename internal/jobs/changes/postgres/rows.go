package postgres

import (
	"bytes"
	"encoding/hex"

	"github.com/redoubtdb/redoubt/internal/jobs/changes"
	"github.com/redoubtdb/redoubt/wal"
)

// schema takes the names of the two tables.
const schema = `
CREATE TABLE IF NOT EXISTS %s (
	seq bigint NOT NULL, index bigint NOT NULL, effect integer NOT NULL,
	time timestamptz NOT NULL, db integer NOT NULL, op text NOT NULL, keys text[], command jsonb, after jsonb,
	cause text NOT NULL, username text, client text, address text,
	PRIMARY KEY (seq, index, effect));
CREATE TABLE IF NOT EXISTS %s (
	one boolean PRIMARY KEY DEFAULT true CHECK (one),
	stream text NOT NULL, position text NOT NULL, seq bigint NOT NULL, updated timestamptz NOT NULL DEFAULT now())`

var columns = []string{"seq", "index", "effect", "time", "db", "op", "keys", "command", "after", "cause", "username", "client", "address"}

// maxCell is the size beyond which a cell is NULL. A command may have a gigabyte, and jsonb ends at 256 MiB or 16
// million elements: one such write must not stop the stream for good.
const maxCell = 32 << 20

// rows has one for each effect.
func rows(all []changes.Change) (rows [][]any) {
	for _, c := range all {
		after := make([][]changes.Value, len(c.Effects))
		for _, v := range c.Values {
			after[v.Effect] = append(after[v.Effect], v)
		}
		for i, f := range c.Effects {
			by := []any{c.Cause, orNull(c.User), orNull(c.Client), orNull(c.Address)}
			if f.Expired {
				by = []any{wal.ByExpiry.String(), nil, nil, nil}
			}
			result := array(after[i])
			if len(f.Deltas) > 0 {
				result = array(f.Deltas)
			}
			if f.Slots != nil {
				result = array([]map[string]string{{"slots": f.Slots.String()}})
			}
			row := []any{int64(c.Seq), c.Index, i, c.Time, f.DB, string(f.Command[0]), keys(f.Keys), command(f.Command), result}
			rows = append(rows, append(row, by...))
		}
	}
	return rows
}

func orNull(text string) any {
	if text == "" {
		return nil
	}
	return text
}

// command does not encode what is too large already.
func command(args []changes.Bytes) any {
	if tooLarge(args) {
		return nil
	}
	return array(args)
}

func tooLarge(all []changes.Bytes) bool {
	size := 0
	for _, b := range all {
		size += len(b) + 1
	}
	return size > maxCell
}

func array[T any](elements []T) any {
	if b := changes.JSON(elements); len(elements) > 0 && len(b) <= maxCell {
		return withoutNUL(b)
	}
	return nil
}

// withoutNUL replaces U+0000, which a JSON document may have and jsonb refuses, with U+FFFD.
func withoutNUL(text []byte) []byte {
	for i := 0; i < len(text); i++ {
		if text[i] != '\\' {
			continue
		}
		if i++; bytes.HasPrefix(text[i:], []byte("u0000")) {
			copy(text[i:], "ufffd")
		}
	}
	return text
}

// keys writes those that are no text as PostgreSQL does a bytea.
func keys(all []changes.Bytes) any {
	if tooLarge(all) {
		return nil
	}
	texts := make([]string, len(all))
	for i, key := range all {
		if texts[i] = string(key); !key.IsText() {
			texts[i] = `\x` + hex.EncodeToString(key)
		}
	}
	return texts
}
