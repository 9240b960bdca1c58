package merge

import (
	"errors"

	"github.com/redoubtdb/redoubt/data/rdb"
	"github.com/redoubtdb/redoubt/snapshot/spool"
)

// ErrNoRoom says that data which cannot be divided does not fit into a Bound.
var ErrNoRoom = errors.New("not enough free memory")

// Bound keeps large values on disk. With the nil Bound, each value is loaded whole.
type Bound struct {
	// Piece is the size in bytes from which on a value is large. It is at least 16.
	Piece int
	// HasRoom reports whether so many more bytes may be allocated. A refusal ends the work with ErrNoRoom.
	HasRoom func(bytes int64) bool
	// Tick is called often within a large value, and may sleep.
	Tick func()
}

// Reserve precedes an allocation for something that cannot be divided. what names no key, since the error may reach etcd.
func (b *Bound) Reserve(bytes int64, what string) error {
	if b == nil || bytes <= int64(b.Piece) || b.HasRoom(bytes) {
		return nil
	}
	return noRoom(what)
}

// tickAfter follows the addition of some bytes to the work, and calls Tick once for each piece.
func (m *Merge) tickAfter(bytes int64) {
	if m.work%int64(m.o.Bound.Piece) < bytes {
		m.o.Bound.Tick()
	}
}

// noRoom is an ErrNoRoom with what did not fit.
type noRoom string

func (e noRoom) Error() string { return ErrNoRoom.Error() + " for " + string(e) }
func (e noRoom) Unwrap() error { return ErrNoRoom }

const largeElement = "a large element, JSON document or consumer group"

// pages is a keyspace.Pager. With the nil pages, nothing is paged out or divided.
type pages struct {
	*Bound
	dir     *spool.Dir
	content *spool.Spool
	ends    []int64 // of each page, after a 0
}

// newPages returns pages whose end the caller defers.
func (b *Bound) newPages(dir *spool.Dir) *pages {
	if b == nil {
		return nil
	}
	dir = dir.Fork() // pages are read in turns with other spools
	return &pages{Bound: b, dir: dir, content: dir.NewCompressed(), ends: []int64{0}}
}

// limit makes a Reader use the pages.
func (p *pages) limit(r *rdb.Reader) *rdb.Reader {
	if p != nil {
		r.Limit(rdb.Limits{Piece: p.Piece, Pager: p, Reserve: func(bytes int64) error { return p.Reserve(bytes, largeElement) }})
	}
	return r
}

// pagingError is the value with which pages panic.
type pagingError struct{ error }

func mustPage(err error) {
	if err != nil {
		panic(pagingError{err})
	}
}

func (p *pages) Resident() int64 { return int64(p.Piece) }

func (p *pages) Store(content []byte) uint32 {
	p.Tick()
	_, err := p.content.Write(content)
	mustPage(err)
	p.ends = append(p.ends, p.content.Size())
	return uint32(len(p.ends) - 1)
}

func (p *pages) Load(page uint32) []byte {
	p.Tick()
	from, to := p.ends[page-1], p.ends[page]
	mustPage(p.Reserve(to-from, largeElement))
	content := make([]byte, to-from)
	_, err := p.content.ReadAt(content, from)
	mustPage(err)
	return content
}

// clear deletes all pages, once no value refers to them.
func (p *pages) clear() {
	if p != nil && len(p.ends) > 1 {
		p.content.Close()
		p.content, p.ends = p.dir.NewCompressed(), p.ends[:1]
	}
}

// end deletes the pages, and turns their panic into an error.
func (p *pages) end(err *error) {
	if p == nil {
		return
	}
	p.content.Close()
	switch failure := recover().(type) {
	case nil:
	case pagingError:
		*err = failure.error
	default:
		panic(failure)
	}
	if refused, ok := errors.AsType[noRoom](*err); ok { // without the key, which the Reader adds
		*err = refused
	}
}
