package aggregate

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"sync"
	"time"
)

// Defaults and limits of cursors.
const (
	DefaultCursorCount = 1000
	MaxCursorIdle      = 5 * time.Minute // also the default
	MaxCursorsPerIndex = 128
	MaxCursors         = 1024
	MaxCursorMemory    = 256 << 20 // of all cursors
)

// CursorOptions are the arguments of WITHCURSOR. Zero selects the default.
type CursorOptions struct {
	Count   int
	MaxIdle time.Duration
}

// An Owner may read a cursor. The rows were selected under one user's rules, so these must not have changed.
type Owner struct {
	Index   string
	Account any // comparable; a new user of the same name has another
	Rules   string
}

// A Page is the reply to one read. Cursor is 0 on the last page.
type Page struct {
	Result
	Cursor int64
}

type cursor struct {
	owner   Owner
	options CursorOptions
	rest    Result
	sizes   []int64 // of rest.Rows
	memory  int64
	expires time.Time
}

// Cursors holds the unread rows of results. The zero value is empty, and all methods are safe for concurrent use.
type Cursors struct {
	mu     sync.Mutex
	open   map[int64]*cursor
	memory int64
}

// Open returns the first page of a result, and keeps the other rows if there are any. It takes ownership of the
// result, and time in proportion to it.
func (t *Cursors) Open(owner Owner, result Result, options CursorOptions, now time.Time) (Page, error) {
	if len(result.Rows) <= cmp.Or(options.Count, DefaultCursorCount) {
		return Page{Result: result}, nil
	}
	c := newCursor(owner, result, options, now)
	first := c.take(now)
	id, err := t.add(c, now)
	if err != nil {
		return Page{}, err
	}
	return Page{first, id}, nil
}

// Keep is Open without a first page. It returns the cursor's ID, even if there are no rows.
func (t *Cursors) Keep(owner Owner, result Result, options CursorOptions, now time.Time) (int64, error) {
	return t.add(newCursor(owner, result, options, now), now)
}

func newCursor(owner Owner, result Result, options CursorOptions, now time.Time) *cursor {
	options.Count = cmp.Or(options.Count, DefaultCursorCount)
	options.MaxIdle = min(cmp.Or(options.MaxIdle, MaxCursorIdle), MaxCursorIdle)
	c := &cursor{owner: owner, options: options, rest: result, sizes: make([]int64, len(result.Rows)), expires: now.Add(options.MaxIdle)}
	for i, row := range result.Rows {
		c.sizes[i] = row.size()
		c.memory += c.sizes[i]
	}
	return c
}

func (t *Cursors) add(c *cursor, now time.Time) (int64, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.expire(now)
	switch {
	case t.count(c.owner.Index) >= MaxCursorsPerIndex:
		return 0, errorf("INDEX_CURSOR_LIMIT of %d has been reached for an index", MaxCursorsPerIndex)
	case len(t.open) >= MaxCursors:
		return 0, errorf("Too many cursors: the limit is %d", MaxCursors)
	case t.memory+c.memory > MaxCursorMemory:
		return 0, errorf("Cursors exceed the limit of %d bytes of memory: read or delete the open ones", MaxCursorMemory)
	}
	// A random ID does not name another cursor after a failover. JavaScript's numbers hold 53 bits.
	var id int64
	for id == 0 || t.open[id] != nil {
		id = rand.Int64N(1 << 53)
	}
	if t.open == nil {
		t.open = map[int64]*cursor{}
	}
	t.open[id] = c
	t.memory += c.memory
	return id, nil
}

func (c *cursor) take(now time.Time) Result {
	n := min(c.options.Count, len(c.rest.Rows))
	page := Result{c.rest.Total, slices.Clone(c.rest.Rows[:n])}
	for _, size := range c.sizes[:n] {
		c.memory -= size
	}
	clear(c.rest.Rows[:n])
	c.rest.Rows, c.sizes, c.expires = c.rest.Rows[n:], c.sizes[n:], now.Add(c.options.MaxIdle)
	return page
}

// Read returns the next page. A positive count replaces the cursor's.
func (t *Cursors) Read(owner Owner, id int64, count int, now time.Time) (Page, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	c := t.find(owner, id, now)
	if c == nil {
		return Page{}, errorf("Cursor not found, id: %d", id)
	}
	if count > 0 {
		c.options.Count = count
	}
	t.memory -= c.memory
	page := Page{c.take(now), id}
	if t.memory += c.memory; len(c.rest.Rows) == 0 {
		t.remove(id)
		page.Cursor = 0
	}
	return page, nil
}

// Delete closes a cursor.
func (t *Cursors) Delete(owner Owner, id int64, now time.Time) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.find(owner, id, now) == nil {
		return Error("Cursor does not exist")
	}
	t.remove(id)
	return nil
}

// DropIndex closes the cursors of an index.
func (t *Cursors) DropIndex(index string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for id, c := range t.open {
		if c.owner.Index == index {
			t.remove(id)
		}
	}
}

// Expire frees the cursors that have been idle too long. They cannot be read even if it is not called.
func (t *Cursors) Expire(now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.expire(now)
}

// Count returns the number of cursors of one index, and of all.
func (t *Cursors) Count(index string) (ofIndex, total int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.count(index), len(t.open)
}

// Memory returns the bytes of all unread rows.
func (t *Cursors) Memory() int64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.memory
}

func (t *Cursors) find(owner Owner, id int64, now time.Time) *cursor {
	if c := t.open[id]; c != nil && c.owner == owner && !now.After(c.expires) {
		return c
	}
	return nil
}

func (t *Cursors) count(index string) (n int) {
	for _, c := range t.open {
		if c.owner.Index == index {
			n++
		}
	}
	return n
}

func (t *Cursors) expire(now time.Time) {
	for id, c := range t.open {
		if now.After(c.expires) {
			t.remove(id)
		}
	}
}

func (t *Cursors) remove(id int64) {
	t.memory -= t.open[id].memory
	delete(t.open, id)
}
