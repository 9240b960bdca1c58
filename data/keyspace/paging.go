package keyspace

import (
	"bytes"
	"encoding/binary"
)

// A Pager stores the nodes of large lists and the blocks of large streams outside memory (Config.Pager). All methods of
// those types work as usual, and MemoryUsed counts only what is resident.
//
// It is for a Keyspace that replays a log: one that serves no client, opens no Undo and runs no Audit. A Pager that fails
// must panic, after which the Keyspace can only be closed.
type Pager interface {
	// Resident is how many bytes of one value may stay in memory, apart from a small share of its size.
	Resident() int64
	// Store copies a page, and returns its number, which is not 0. A page never changes.
	Store(content []byte) (page uint32)
	// Load returns a copy of a page.
	Load(page uint32) []byte
}

// residentPerPage is that share. Paging out visits all pages of a value, so the share keeps its amortized cost constant.
const residentPerPage = 32

func residentLimit(p Pager, pages int) int64 { return p.Resident() + residentPerPage*int64(pages) }

// pageOut moves a list's inner nodes to the Pager, if too many are resident. The caller must hold no node.
func (l *List) pageOut() {
	p, q := l.home.cfg.Pager, l.quick
	if l.blobs <= residentLimit(p, q.n) {
		return
	}
	for i := range q.n {
		nd := q.at(i)
		if nd.paged || !nd.plain && (i == 0 || i == q.n-1) {
			continue
		}
		if nd.page == 0 || !bytes.Equal(p.Load(nd.page), nd.b) { // a search must not store the list again
			nd.page = p.Store(nd.b)
		}
		l.set(nd, nil, nd.n)
		nd.paged = true
	}
}

func (l *List) pageIn(nd *listNode) {
	l.set(nd, l.home.cfg.Pager.Load(nd.page), nd.n)
	nd.paged = false
}

// visit is node for a walk over many nodes. The caller must hold no other.
func (l *List) visit(i int) *listNode {
	nd := l.stored(i)
	if nd.paged {
		l.pageOut()
		l.pageIn(nd)
	}
	return nd
}

// A block that is paged out consists of its page's number. No listpack is that short.
const pagedBlockSize = 4

// pageOut moves a stream's inner blocks to the Pager, if too many are resident. The caller must hold no open block.
func (s *Stream) pageOut() {
	p := s.home.cfg.Pager
	if p == nil || s.parts <= s.unpaged+residentLimit(p, s.blocks.n) {
		return
	}
	i := 0
	eachOrdered(&s.blocks, func(_ StreamID, b *streamBlock) bool {
		if i++; i > 1 && i < s.blocks.n && len(*b) != pagedBlockSize {
			s.replaceBlock(b, binary.LittleEndian.AppendUint32(nil, p.Store(*b)))
		}
		return true
	})
	s.unpaged = s.parts
}

// readBlock returns the content of a block, for reading.
func (s *Stream) readBlock(b *streamBlock) streamBlock {
	if len(*b) != pagedBlockSize {
		return *b
	}
	return s.home.cfg.Pager.Load(binary.LittleEndian.Uint32(*b))
}

// openBlock makes a block resident, so that it can be changed.
func (s *Stream) openBlock(b *streamBlock) {
	if len(*b) == pagedBlockSize {
		s.pageOut()
		s.replaceBlock(b, s.readBlock(b))
	}
}
