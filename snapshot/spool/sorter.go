package spool

import (
	"bufio"
	"bytes"
	"cmp"
	"container/heap"
	"encoding/binary"
	"io"
	"slices"
)

const (
	// fanIn is how many runs are merged at once.
	fanIn = 128
	// pairMemory is the size of a pair.
	pairMemory = 24
)

// Sorter is an external merge sort of keys with values. Equal keys keep the order in which they were added.
// It is for one goroutine. After an error, only Close may be called.
type Sorter struct {
	dir    *Dir
	memory int

	pairs   []pair // that are in no run yet
	content []byte // their keys and values
	runs    *Spool
	ends    []int64 // of each run, after a 0
	header  []byte
}

// pair is a key and its value in Sorter.content.
type pair struct{ key, value, end int }

// NewSorter returns an empty sorter, which the caller closes. It holds about memory bytes, and the largest pair.
func (d *Dir) NewSorter(memory int) *Sorter {
	return &Sorter{dir: d, memory: memory, runs: d.NewCompressed(), ends: []int64{0}}
}

// Close deletes the content. It is idempotent.
func (s *Sorter) Close() {
	s.runs.Close()
	s.pairs, s.content, s.ends = nil, nil, s.ends[:1]
}

// Add copies a key and its value.
func (s *Sorter) Add(key, value []byte) error {
	size := pairMemory + len(key) + len(value)
	if pairMemory*len(s.pairs)+len(s.content)+size > s.memory {
		if err := s.endRun(); err != nil {
			return err
		}
	}

	if size > s.memory {
		// A run of its own saves the copy.
		err := s.write(key, value)
		s.ends = append(s.ends, s.runs.Size())
		return err
	}

	at := len(s.content)
	s.content = append(append(s.content, key...), value...)
	s.pairs = append(s.pairs, pair{at, at + len(key), len(s.content)})
	return nil
}

// endRun writes the pairs that are in memory, if any.
func (s *Sorter) endRun() error {
	if len(s.pairs) == 0 {
		return nil
	}
	if err := s.eachInMemory(s.write); err != nil {
		return err
	}
	s.pairs, s.content = s.pairs[:0], s.content[:0]
	s.ends = append(s.ends, s.runs.Size())
	return nil
}

// eachInMemory sorts the pairs that are in memory, and calls fn for them.
func (s *Sorter) eachInMemory(fn func(key, value []byte) error) error {
	slices.SortFunc(s.pairs, func(a, b pair) int {
		return cmp.Or(bytes.Compare(s.content[a.key:a.value], s.content[b.key:b.value]), cmp.Compare(a.key, b.key), cmp.Compare(a.end, b.end))
	})
	for _, p := range s.pairs {
		if err := fn(s.content[p.key:p.value], s.content[p.value:p.end]); err != nil {
			return err
		}
	}
	return nil
}

// write appends a pair to the last run: the two lengths as uvarints, the key and the value.
func (s *Sorter) write(key, value []byte) error {
	s.header = binary.AppendUvarint(s.header[:0], uint64(len(key)))
	s.header = binary.AppendUvarint(s.header, uint64(len(value)))
	for _, part := range [...][]byte{s.header, key, value} {
		if _, err := s.runs.Write(part); err != nil {
			return err
		}
	}
	return nil
}

// Finish sorts what was added, and frees the memory that adding took. Each calls it too.
func (s *Sorter) Finish() error {
	if err := s.endRun(); err != nil {
		return err
	}
	s.pairs, s.content = nil, nil

	for len(s.ends) > fanIn+1 {
		if err := s.mergeRuns(); err != nil {
			return err
		}
	}
	return nil
}

// mergeRuns replaces each fanIn runs by one, and releases their disk space as it goes.
func (s *Sorter) mergeRuns() error {
	old, ends := s.runs, s.ends
	defer old.Close()
	s.runs, s.ends = s.dir.NewCompressed(), []int64{0}

	for i := 0; i < len(ends)-1; i += fanIn {
		if err := s.merge(old.Consuming(), ends[i:min(i+fanIn+1, len(ends))], s.write); err != nil {
			return err
		}
		s.ends = append(s.ends, s.runs.Size())
	}
	return nil
}

// Each calls fn for the pairs in the order of bytes.Compare on their keys. Both are valid during the call.
// It may be called repeatedly.
func (s *Sorter) Each(fn func(key, value []byte) error) error {
	if err := s.Finish(); err != nil {
		return err
	}
	return s.merge(s.runs, s.ends, fn)
}

// Drain is Each for the last time, and closes the sorter. It releases disk space as it goes, and uses none if all
// pairs are still in memory.
func (s *Sorter) Drain(fn func(key, value []byte) error) error {
	defer s.Close()
	if s.runs.Size() == 0 {
		return s.eachInMemory(fn)
	}
	if err := s.Finish(); err != nil {
		return err
	}
	return s.merge(s.runs.Consuming(), s.ends, fn)
}

func (s *Sorter) merge(from io.ReaderAt, ends []int64, fn func(key, value []byte) error) error {
	var queue runQueue
	for i, end := range ends[1:] {
		size := end - ends[i]
		r := &run{number: i, in: bufio.NewReaderSize(io.NewSectionReader(from, ends[i], size), int(min(size, int64(s.memory/fanIn))))}
		if err := r.next(); err != nil {
			return err
		}
		heap.Push(&queue, r)
	}

	var value []byte
	for len(queue) > 0 {
		// A value is read only now, so that one is in memory instead of one for each run.
		r := queue[0]
		value = slices.Grow(value[:0], r.valueSize)[:r.valueSize]
		if _, err := io.ReadFull(r.in, value); err != nil {
			return err
		}
		if err := fn(r.key, value); err != nil {
			return err
		}

		switch err := r.next(); err {
		case nil:
			heap.Fix(&queue, 0)
		case io.EOF:
			heap.Pop(&queue)
		default:
			return err
		}
	}
	return nil
}

// run is a sorted run that has been read up to the value of its next pair.
type run struct {
	number    int
	in        *bufio.Reader
	key       []byte
	valueSize int
}

// next reads up to the next value. It returns io.EOF at the end of the run.
func (r *run) next() error {
	keySize, err := binary.ReadUvarint(r.in)
	if err != nil {
		return err
	}
	valueSize, err := binary.ReadUvarint(r.in)
	if err != nil {
		return err
	}
	r.key, r.valueSize = slices.Grow(r.key[:0], int(keySize))[:keySize], int(valueSize)
	_, err = io.ReadFull(r.in, r.key)
	return err
}

// runQueue is a heap of runs by their next key.
type runQueue []*run

func (q runQueue) Len() int      { return len(q) }
func (q runQueue) Swap(i, j int) { q[i], q[j] = q[j], q[i] }
func (q *runQueue) Push(r any)   { *q = append(*q, r.(*run)) }

func (q runQueue) Less(i, j int) bool {
	return cmp.Or(bytes.Compare(q[i].key, q[j].key), cmp.Compare(q[i].number, q[j].number)) < 0
}

func (q *runQueue) Pop() any {
	last := (*q)[len(*q)-1]
	*q = (*q)[:len(*q)-1]
	return last
}
