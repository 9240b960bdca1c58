package engine

import "github.com/redoubtdb/redoubt/node/engine/sumpoint"

func newSumPoint(e *Engine) sumpoint.Point {
	return sumpoint.Point{Data: sumpoint.Data{
		Keyspace:     e.Keyspace,
		AuditIndexes: e.indexes.Audit,
		Position: func() (int64, uint64, bool) {
			return e.applied.Epoch, e.Executed(), e.role != Loading && (e.term == nil || !e.term.tainted)
		},
		EndEntry: func() {
			if e.term != nil {
				e.term.EndEntry()
			}
		},
	}}
}
