package search

import (
	"time"

	"github.com/redoubtdb/redoubt/data/search/aggregate"
	"github.com/redoubtdb/redoubt/internal/resp"
)

// As in Redis, FT.HYBRID with WITHCURSOR fuses nothing. It replies with one cursor for the window of each side.

// sideProperty is the first field of each row, until the rows are divided between the cursors.
const sideProperty = "__hybrid_side"

// label returns the candidates of both sides, each with its side and its own score.
func (h *Hybrid) label(plan *aggregate.Plan, bySide [sides][]candidate) (all []candidate) {
	for side, candidates := range bySide {
		for _, c := range candidates {
			for _, name := range []string{scoreProperty, h.scoreNames[side], h.fusion.scoreName} {
				c.set(plan, name, c.score)
			}
			c.set(plan, sideProperty, float64(side))
		}
		all = append(all, candidates...)
	}
	return all
}

// OpenCursors keeps the result of a request with WITHCURSOR, and writes the reply. It opens both cursors or neither.
func (h *Hybrid) OpenCursors(w *resp.Writer, cursors *aggregate.Cursors, owner aggregate.Owner, result aggregate.Result, now time.Time) error {
	var bySide [sides]aggregate.Result
	for _, row := range result.Rows {
		side, _ := row[0].Value.Float()
		own := &bySide[int(side)]
		own.Total, own.Rows = own.Total+1, append(own.Rows, row[1:])
	}
	text, err := cursors.Keep(owner, bySide[textSide], *h.Pipeline.Cursor, now)
	if err != nil {
		return err
	}
	similar, err := cursors.Keep(owner, bySide[vectorSide], *h.Pipeline.Cursor, now)
	if err != nil {
		_ = cursors.Delete(owner, text, now) // it is gone already if the index was dropped
		return err
	}
	w.Map(3)
	w.SimpleString("SEARCH")
	w.Int(text)
	w.SimpleString("VSIM")
	w.Int(similar)
	w.SimpleString("warnings")
	w.Array(0)
	return nil
}
