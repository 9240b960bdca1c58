package restore

import (
	"bytes"
	"cmp"
	"context"

	"github.com/redoubtdb/redoubt/snapshot/logslice"
	"github.com/redoubtdb/redoubt/wal"
)

// stepQueue is the steps of a part that are still to be run, and which of their keys were written after the plan's
// position. Only the first few steps are in memory.
type stepQueue struct {
	list   *stepList
	reader stepReader
	first  int    // the number of the first step in the queue
	front  []step // those from first on that have been read

	read       wal.Position // up to which writes are known
	writtenAll bool
	writtenDBs map[int]bool
	// recent has written keys. When it reaches its limit, one scan of the list turns it into marks, a bit for each step.
	recent keyTable
	limit  int
	marks  []uint64
}

func newStepQueue(pt *part, budget int64) *stepQueue {
	return &stepQueue{list: pt.steps, reader: pt.steps.reader(), read: pt.position, writtenDBs: map[int]bool{}, limit: keysWithin(budget)}
}

// fill reads steps until the front has n, and reports whether there are that many.
func (q *stepQueue) fill(n int) (bool, error) {
	for len(q.front) < n && q.first+len(q.front) < q.list.count {
		st, err := q.reader.next()
		if err != nil {
			return false, final{err}
		}
		q.front = append(q.front, st)
	}
	return len(q.front) >= n, nil
}

// advance drops the steps before a number.
func (q *stepQueue) advance(ctx context.Context, to int) error {
	for q.first < to {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if more, err := q.fill(1); !more {
			return cmp.Or(err, error(final{errOtherPlan}))
		}
		n := min(to-q.first, len(q.front))
		clear(q.front[:n]) // frees their values
		q.front = q.front[n:]
		q.first += n
	}
	return nil
}

// batch returns the steps from an index of the front on that make up one request. A larger key is a batch of its own.
func (q *stepQueue) batch(from, maxKeys int) ([]step, error) {
	end, size := from, int64(0)
	for ; end-from < maxKeys && size < batchBytes; end++ {
		more, err := q.fill(end + 1)
		if err != nil {
			return nil, err
		}
		if !more {
			break
		}
		st := &q.front[end]
		if q.written(end) {
			st.memory, st.dump = 0, nil // it will be skipped
		}
		size += int64(len(st.key)) + max(st.memory, int64(len(st.dump)))
		if end > from && size > batchBytes {
			break
		}
	}
	return q.front[from:end], nil
}

// written reports whether the key at an index of the front is known to have been written.
func (q *stepQueue) written(i int) bool {
	st, n := &q.front[i], q.first+i
	marked := q.marks != nil && q.marks[n/64]&(1<<(n%64)) != 0
	return marked || q.writtenAll || q.writtenDBs[st.db] || q.recent.has(st.db, st.key)
}

// markWritten takes in a write after the plan's position.
func (q *stepQueue) markWritten(c *logslice.Change) error {
	q.writtenAll = q.writtenAll || c.All
	for _, db := range c.Whole {
		q.writtenDBs[db] = true
	}
	for _, w := range c.Writes {
		if !q.passed(w.Key) {
			q.recent.set(w.DB, w.Name, true)
		}
	}
	if q.recent.len < q.limit {
		return nil
	}
	return q.markRecent()
}

// passed reports whether a key surely has no step in the queue. That covers the values which the restore itself writes.
func (q *stepQueue) passed(key logslice.Key) bool {
	if len(q.front) == 0 || q.front[0].action == remove { // the order starts again after the deletions
		return false
	}
	next := &q.front[0]
	return key.DB < next.db || key.DB == next.db && bytes.Compare(key.Name, next.key) < 0
}

// markRecent empties recent into marks.
func (q *stepQueue) markRecent() error {
	if q.marks == nil {
		q.marks = make([]uint64, q.list.count/64+1)
	}
	keys := newRecordReader(q.list.encodedKeys())
	for n := range q.list.count {
		st, err := keys.nextKey()
		if err != nil {
			return final{err}
		}
		if q.recent.has(st.db, st.key) {
			q.marks[n/64] |= 1 << (n % 64)
		}
	}
	q.recent = keyTable{}
	return nil
}
