package keyspace

import (
	"github.com/redoubtdb/redoubt/data/listpack"
	"github.com/redoubtdb/redoubt/internal/mem/large"
)

// streamLog is the part of an Undo for streams. What they have in ordered maps is left to orderedStep.
type streamLog struct {
	streams   stack[streamImage]
	blocks    stack[blockStep]
	entries   stack[entryStep]
	groups    stack[groupImage]
	consumers stack[consumerImage]
}

type streamImage struct {
	s                         *Stream
	length, added             uint64
	first, lastID, maxDeleted StreamID
	parts                     int64
	producers                 *streamProducers
	limits                    ProducerLimits
	stats                     ProducerStats
}

func (s *Stream) willChange() *Undo {
	u := s.undo()
	if u != nil && s.state&imaged == 0 {
		u.mark(&s.box, existing|imaged)
		pushStep(u, &u.streams, streamImage{s, s.length, s.added, s.first, s.lastID, s.maxDeleted, s.parts, s.producers, s.ProducerLimits(), s.ProducerStats()})
	}
	return u
}

func (im streamImage) revert(*Undo) {
	s := im.s
	s.length, s.added, s.first, s.lastID, s.maxDeleted, s.parts = im.length, im.added, im.first, im.lastID, im.maxDeleted, im.parts
	if s.producers = im.producers; s.producers != nil {
		s.producers.limits, s.producers.stats = im.limits, im.stats
	}
	s.reckon()
}

// blockStep restores the counts, length and capacity of a block, and so removes the entries that were appended.
type blockStep struct {
	s          *Stream
	master     StreamID
	head       []byte
	size, room int
}

// head is the block up to the end of its counts, whose length varies.
func (b streamBlock) head() []byte {
	return b[:listpack.Next(b, listpack.Next(b, listpack.HeaderSize))]
}

// blockWillChange precedes every change within a block.
func (s *Stream) blockWillChange(master StreamID, b streamBlock) {
	if u := s.willChange(); u != nil {
		pushStep(u, &u.blocks, blockStep{s, master, u.copyOf(b.head()), len(b), cap(b)})
	}
}

func (st blockStep) revert(*Undo) {
	block := getOrdered(&st.s.blocks, st.master)
	b := *block
	if head := len(b.head()); head != len(st.head) || cap(b) != st.room || large.Shared(b) {
		b = large.Make(st.size, st.room)
		large.Copy(b[len(st.head):], (*block)[head:])
	}
	copy(b, st.head)
	*block = append(b[:st.size-1], listpack.End)
}

// entryStep restores an entry that was marked as deleted.
type entryStep struct {
	s      *Stream
	master StreamID
	offset int // from the end of the block's head
}

// markDeleted is streamBlock.markDeleted with a step. It follows blockWillChange.
func (s *Stream) markDeleted(master StreamID, b streamBlock, start int) {
	if u := s.undo(); u != nil {
		pushStep(u, &u.entries, entryStep{s, master, start - len(b.head())})
	}
	b.markDeleted(start)
}

func (st entryStep) revert(*Undo) {
	block := getOrdered(&st.s.blocks, st.master)
	block.own()
	(*block)[len(block.head())+st.offset] &^= entryDeleted
}

type groupImage struct {
	g              *StreamGroup
	lastID         StreamID
	read, releases int64
	released       int
	byTime         *claimIndex
}

func (g *StreamGroup) willChange() *Undo {
	u := g.stream.willChange()
	if u == nil {
		return nil
	}
	if last := u.groups.last(); last == nil || last.g != g {
		pushStep(u, &u.groups, groupImage{g, g.lastID, g.read, g.releases, g.released, g.byTime})
	}
	return u
}

func (im groupImage) revert(*Undo) {
	g := im.g
	g.lastID, g.read, g.releases, g.released, g.byTime = im.lastID, im.read, im.releases, im.released, im.byTime
}

type consumerImage struct {
	c            *StreamConsumer
	seen, active int64
}

func (im consumerImage) revert(*Undo) { im.c.SeenTime, im.c.ActiveTime = im.seen, im.active }

// saveNumbers precedes the creation of a consumer, or with deleted set, its deletion. u may be nil.
func (u *Undo) saveNumbers(g *StreamGroup, c *StreamConsumer, deleted bool) {
	if u == nil {
		return
	}
	numbers, free := g.numbers, g.free
	u.add(func() {
		if g.numbers[c.number] = nil; deleted {
			g.numbers[c.number] = c
		} else if len(free) > 0 {
			free[len(free)-1] = c.number
		}
		g.numbers, g.free = numbers, free
	}, int(c.own()))
}
