package clients

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// line is what a worker writes for each answer and each error.
type line struct {
	Worker int     `json:"worker"`
	Op     string  `json:"op"` // count or read
	Value  int64   `json:"value"`
	Error  string  `json:"error,omitempty"`
	At     float64 `json:"at"` // ms since 1970
}

// record is what is known of one worker.
type record struct {
	counted  int64   // the last number that it was answered
	answered float64 // when that was, as in line.At
	recent   int     // answers since somebody has begun to count them
	skipped  int64   // increments that were applied without a reply of their own

	errors  []string      // that the application has seen in this event
	longest time.Duration // between two answers in this event
}

// hear judges one line. It returns why an answer cannot be: a write that was acknowledged is gone.
func (r *record) hear(l line) error {
	if l.Error != "" {
		r.errors = append(r.errors, l.Op+": "+l.Error)
		return nil
	}
	// Libraries send a write again when they do not know what became of it, so it may count twice.
	if l.Value < r.counted || l.Op == "count" && l.Value == r.counted {
		return fmt.Errorf("worker %d was answered %d, and then %d to a %s", l.Worker, r.counted, l.Value, l.Op)
	}
	if r.answered > 0 {
		r.longest = max(r.longest, time.Duration((l.At-r.answered)*float64(time.Millisecond)))
	}
	r.skipped += l.Value - r.counted
	if l.Op == "count" {
		r.skipped--
	}
	r.counted, r.answered = l.Value, l.At
	r.recent++
	return nil
}

func TestLostWritesAreNoticed(t *testing.T) {
	for _, c := range []struct {
		op   string
		then int64
		lost bool
	}{{"count", 6, false}, {"count", 7, false}, {"count", 5, true}, {"read", 5, false}, {"read", 4, true}} {
		r := record{counted: 5}
		if err := r.hear(line{Op: c.op, Value: c.then}); (err != nil) != c.lost {
			t.Errorf("5, and then %d to a %s: %v", c.then, c.op, err)
		}
	}
}

// figures are what an application has lived through in an event.
type figures struct {
	errors  []string      // of all workers
	longest time.Duration // between two answers of a worker
}

func (f *figures) judge(t *testing.T, library string, e event) {
	t.Helper()
	if n := len(f.errors); n > e.errors {
		t.Errorf("%s: %s has seen %d errors: %q", e.name, library, n, f.errors)
	}
	if f.longest > e.gap {
		t.Errorf("%s: a worker of %s was not answered for %v", e.name, library, f.longest)
	}
}

// String is a cell of the table.
func (f *figures) String() string {
	return fmt.Sprintf("%d, %d", len(f.errors), f.longest.Milliseconds())
}

// table is what TestClients logs.
type table struct {
	rows  []string
	cells map[string][]string // of a row, in the order of events
}

func (t *table) add(row string, f figures) {
	if t.cells == nil {
		t.cells = map[string][]string{}
	}
	if t.cells[row] == nil {
		t.rows = append(t.rows, row)
	}
	t.cells[row] = append(t.cells[row], f.String())
}

func (t *table) String() string {
	var b strings.Builder
	b.WriteString("|")
	for _, e := range events {
		b.WriteString(" | " + e.name)
	}
	b.WriteString(" |\n" + strings.Repeat("|---", len(events)+1) + "|\n")
	for _, row := range t.rows {
		cells := t.cells[row]
		for len(cells) < len(events) {
			cells = append(cells, "-")
		}
		b.WriteString("| " + row + " | " + strings.Join(cells, " | ") + " |\n")
	}
	return b.String()
}
