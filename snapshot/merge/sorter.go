package merge

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"io"
	"slices"

	"github.com/redoubtdb/redoubt/snapshot/spool"
)

// item is what a sorter sorts: by order, then by name, then by a.
type item struct {
	order uint64
	name  []byte
	a, b  uint64
}

const (
	itemHeader = 32 // bytes on disk, before the name
	itemMemory = 48
	// fanIn is how many runs are merged at once.
	fanIn = 32
)

func compareItems(x, y item) int {
	if x.order != y.order {
		return cmp.Compare(x.order, y.order)
	}
	return cmp.Or(bytes.Compare(x.name, y.name), cmp.Compare(x.a, y.a))
}

// sorter is an external merge sort, which takes a few pieces of memory.
type sorter struct {
	m      *Merge
	items  []item // that are in no run yet
	names  []byte // of those
	runs   *spool.Spool
	ends   []int64 // of each run, after a 0
	header [itemHeader]byte
}

func (m *Merge) newSorter() *sorter {
	return &sorter{m: m, runs: m.o.Dir.NewCompressed(), ends: []int64{0}}
}

func (s *sorter) close() { s.runs.Close() }

// add copies the name.
func (s *sorter) add(it item) error {
	s.names = append(s.names, it.name...)
	it.name = s.names[len(s.names)-len(it.name):]
	if s.items = append(s.items, it); itemMemory*len(s.items)+len(s.names) < s.m.o.Bound.Piece {
		return nil
	}
	return s.endRun()
}

func (s *sorter) endRun() error {
	s.m.o.Bound.Tick()
	slices.SortFunc(s.items, compareItems)
	for _, it := range s.items {
		if err := s.write(it); err != nil {
			return err
		}
	}
	s.items, s.names, s.ends = s.items[:0], s.names[:0], append(s.ends, s.runs.Size())
	return nil
}

func (s *sorter) write(it item) error {
	for i, n := range [...]uint64{it.order, it.a, it.b, uint64(len(it.name))} {
		binary.LittleEndian.PutUint64(s.header[8*i:], n)
	}
	_, err := s.runs.Write(s.header[:])
	if err == nil {
		_, err = s.runs.Write(it.name)
	}
	return err
}

// each calls fn with the items in order. A name is valid during the call.
func (s *sorter) each(fn func(item) error) error {
	if err := s.reduce(); err != nil {
		return err
	}
	return s.merge(s.runs, s.ends, fn)
}

// drain is each for the last time, and releases disk space as it goes.
func (s *sorter) drain(fn func(item) error) error {
	defer s.close()
	if err := s.reduce(); err != nil {
		return err
	}
	return s.merge(s.runs.Consuming(), s.ends, fn)
}

// reduce leaves all items in at most fanIn runs.
func (s *sorter) reduce() (err error) {
	if len(s.items) > 0 {
		err = s.endRun()
	}
	for s.items, s.names = nil, nil; len(s.ends) > fanIn+1 && err == nil; {
		old := *s
		*s = *s.m.newSorter()
		for i := 0; i < len(old.ends)-1 && err == nil; i += fanIn {
			err = s.merge(old.runs.Consuming(), old.ends[i:min(i+fanIn+1, len(old.ends))], s.write)
			s.ends = append(s.ends, s.runs.Size())
		}
		old.close()
	}
	return err
}

// runReader is a run and its next item.
type runReader struct {
	*bufio.Reader
	next item
}

// read advances a run, and returns io.EOF at its end.
func (s *sorter) read(r *runReader) error {
	if _, err := io.ReadFull(r, s.header[:]); err != nil {
		return err
	}
	field := func(i int) uint64 { return binary.LittleEndian.Uint64(s.header[8*i:]) }
	size := int64(field(3))
	if err := s.m.o.Bound.Reserve(size, largeElement); err != nil {
		return err
	}
	s.m.work += itemHeader + size
	s.m.tickAfter(itemHeader + size)
	r.next = item{order: field(0), a: field(1), b: field(2), name: resized(r.next.name, int(size))}
	_, err := io.ReadFull(r, r.next.name)
	return err
}

func (s *sorter) merge(from io.ReaderAt, ends []int64, fn func(item) error) error {
	var queue []*runReader // the least item comes last
	advance := func(r *runReader) error {
		if err := s.read(r); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		i, _ := slices.BinarySearchFunc(queue, r, func(x, y *runReader) int { return compareItems(y.next, x.next) })
		queue = slices.Insert(queue, i, r)
		return nil
	}
	for i, end := range ends[1:] {
		run := io.NewSectionReader(from, ends[i], end-ends[i])
		if err := advance(&runReader{Reader: bufio.NewReaderSize(run, min(int(run.Size()), s.m.o.Bound.Piece/16))}); err != nil {
			return err
		}
	}
	for len(queue) > 0 {
		r := queue[len(queue)-1]
		queue = queue[:len(queue)-1]
		if err := fn(r.next); err != nil {
			return err
		}
		if err := advance(r); err != nil {
			return err
		}
	}
	return nil
}
