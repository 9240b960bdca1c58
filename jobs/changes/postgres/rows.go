package postgres

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"

	"github.com/redoubtdb/redoubt/jobs/changes"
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

// maxCell is the most that jsonb can hold. It is checked here because the server answers a row of a gigabyte by closing
// the connection, which looks like an outage.
const maxCell = 1<<28 - 1

// errTooLarge ends the stream. Any other content of the row would give its readers a wrong copy of the data.
var errTooLarge = errors.New("a change is too large for PostgreSQL, whose jsonb holds 256 MiB or 16 million elements. " +
	"Shorten the key or leave it out with --match, and start over with --snapshot and a new table")

// rows has one for each effect. Error: errTooLarge.
func rows(all []changes.Change) (rows [][]any, _ error) {
	for _, c := range all {
		after := make([][]changes.Value, len(c.Effects))
		for _, v := range c.Values {
			after[v.Effect] = append(after[v.Effect], v)
		}
		for i, f := range c.Effects {
			command, result, err := cells(f, after[i])
			if err != nil {
				return nil, fmt.Errorf("%s of %.100q at position %s: %w", f.Command[0], f.Keys[:min(len(f.Keys), 1)], c.Position, err)
			}
			by := []any{c.Cause, orNull(c.User), orNull(c.Client), orNull(c.Address)}
			if f.Expired {
				by = []any{wal.ByExpiry.String(), nil, nil, nil}
			}
			row := []any{int64(c.Seq), c.Index, i, c.Time, f.DB, string(f.Command[0]), keys(f.Keys), command, result}
			rows = append(rows, append(row, by...))
		}
	}
	return rows, nil
}

// cells returns the columns command and after. Error: errTooLarge.
func cells(f changes.Effect, values []changes.Value) (command, after any, err error) {
	size := 0
	for _, arg := range f.Command {
		size += len(arg)
	}
	if size > maxCell {
		return nil, nil, errTooLarge // before it is encoded, which takes several times the memory
	}
	if command, err = array(f.Command); err != nil {
		return nil, nil, err
	}

	switch {
	case f.Slots != nil:
		after, err = array([]map[string]string{{"slots": f.Slots.String()}})
	case len(f.Deltas) > 0:
		after, err = array(f.Deltas)
	default:
		after, err = array(values)
	}
	return command, after, err
}

func orNull(text string) any {
	if text == "" {
		return nil
	}
	return text
}

// array is NULL without elements. Error: errTooLarge.
func array[T any](elements []T) (any, error) {
	if len(elements) == 0 {
		return nil, nil
	}
	b := changes.JSON(elements)
	if len(b) > maxCell {
		return nil, errTooLarge
	}
	return withoutNUL(b), nil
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
func keys(all []changes.Bytes) []string {
	texts := make([]string, len(all))
	for i, key := range all {
		if texts[i] = string(key); !key.IsText() {
			texts[i] = `\x` + hex.EncodeToString(key)
		}
	}
	return texts
}
