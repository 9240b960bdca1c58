package search

import (
	"strconv"
	"time"

	"github.com/redoubtdb/redoubt/data/search/aggregate"
	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/node/search/index"
)

// Write writes the reply to FT.SEARCH. If the runner fails meanwhile, what is written is incomplete.
func (s *Search) Write(r *index.Runner, w *resp.Writer, result Result) {
	parts := 1
	for _, has := range []bool{s.withScores, s.withSortKeys, !s.noContent} {
		if has {
			parts++
		}
	}
	writeRows(r, w, result.Total, len(result.Rows), parts, func(i int) { s.writeRow(w, &result.Rows[i]) })
}

func (s *Search) writeRow(w *resp.Writer, row *Row) {
	label(w, "id")
	w.BulkString(row.Key)
	if s.withScores {
		label(w, "score")
		w.Double(row.Score)
	}
	if s.withSortKeys {
		label(w, "sortkey")
		switch key := row.SortKey; {
		case s.valkey:
			w.BulkString("#" + s.valkeySortKey(key))
		case s.order.By == "" || key.Kind == index.NoKey:
			w.Null()
		case key.Kind == index.NumberKey:
			w.BulkString("#" + strconv.FormatFloat(key.Number, 'g', 17, 64))
		default:
			w.BulkString("$" + key.Text)
		}
	}
	if !s.noContent {
		label(w, "extra_attributes")
		w.Map(len(row.Fields))
		for _, f := range row.Fields {
			w.BulkString(f.Name)
			w.BulkString(f.Value)
		}
	}
}

// WriteAggregate writes the reply to FT.AGGREGATE without a cursor. If the runner fails meanwhile, it is incomplete.
func WriteAggregate(r *index.Runner, w *resp.Writer, result aggregate.Result) {
	writeRows(r, w, result.Total, len(result.Rows), 1, func(i int) {
		label(w, "extra_attributes")
		result.Rows[i].Write(w)
	})
}

// WritePage is WriteAggregate with a cursor.
func WritePage(r *index.Runner, w *resp.Writer, page aggregate.Page) {
	w.Array(2)
	WriteAggregate(r, w, page.Result)
	w.Int(page.Cursor)
}

// WriteHybrid writes the reply to FT.HYBRID. If the runner fails meanwhile, it is incomplete.
func WriteHybrid(r *index.Runner, w *resp.Writer, result aggregate.Result, took time.Duration) {
	w.Map(4)
	w.SimpleString("total_results")
	w.Int(int64(result.Total))
	w.SimpleString("results")
	w.Array(len(result.Rows))
	writeEach(r, w, len(result.Rows), func(i int) { result.Rows[i].Write(w) })
	w.SimpleString("warnings")
	w.Array(0)
	w.SimpleString("execution_time")
	w.Double(float64(took) / float64(time.Millisecond))
}

// WriteTags writes the reply to FT.TAGVALS. If the runner fails meanwhile, it is incomplete.
func WriteTags(r *index.Runner, w *resp.Writer, tags []string) {
	w.Set(len(tags))
	writeEach(r, w, len(tags), func(i int) { w.BulkString(tags[i]) })
}

// writeEach writes n rows at the runner's pace.
func writeEach(r *index.Runner, w *resp.Writer, n int, write func(i int)) {
	const rowWork, bytesPerWork = 10, 128
	for i, before := 0, w.Len(); i < n && !w.Over && r.Spend(rowWork+(w.Len()-before)/bytesPerWork); i++ {
		before = w.Len()
		write(i)
	}
}

// label writes the name of a row's part, which only RESP3 has.
func label(w *resp.Writer, name string) {
	if w.Proto >= 3 {
		w.SimpleString(name)
	}
}

// writeRows writes a result whose rows have so many parts each: in RESP2 one flat array, in RESP3 a map with a map for each row.
func writeRows(r *index.Runner, w *resp.Writer, total, rows, parts int, write func(i int)) {
	resp3 := w.Proto >= 3
	if resp3 {
		w.Map(5)
		w.SimpleString("attributes")
		w.Array(0)
		w.SimpleString("format")
		w.SimpleString("STRING")
		w.SimpleString("results")
		w.Array(rows)
	} else {
		w.Array(1 + rows*parts)
		w.Int(int64(total))
	}
	writeEach(r, w, rows, func(i int) {
		if resp3 {
			w.Map(parts + 1)
		}
		if write(i); resp3 {
			w.SimpleString("values")
			w.Array(0)
		}
	})
	if resp3 {
		w.SimpleString("total_results")
		w.Int(int64(total))
		w.SimpleString("warning")
		w.Array(0)
	}
}
