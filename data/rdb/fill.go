package rdb

import (
	"fmt"

	"github.com/redoubtdb/redoubt/data/keyspace"
)

const (
	// fillRun is how many elements of a large value are taken in at a time.
	fillRun = 1 << 10
	// fillAside is the number of elements from which on they are taken in by another
	// goroutine than the one that reads them.
	fillAside = 8 * fillRun
	// fillAhead bounds how many runs of elements are on their way.
	fillAhead = 4
	// fillUnknown is the most elements for which room is made where the file's size, which
	// bounds their number, is not known.
	fillUnknown = 1 << 16
)

// room is how many elements a value may be prepared for that says it has n.
func (d *decoder) room(n uint64) int {
	if d.in.size < 0 {
		n = min(n, fillUnknown)
	}
	return int(n)
}

// fill reads n elements of a large value, each of which read adds to a run of them.
func (d *decoder) fill(f *keyspace.Filler, n uint64, what string, read func(*keyspace.Elements) error) error {
	take := func(e *keyspace.Elements) error {
		if name, found := f.Take(e); found {
			return fmt.Errorf("%w: %s %s appears twice", ErrCorrupt, what, quote(name))
		}
		return nil
	}
	if n < fillAside {
		if d.elements == nil {
			d.elements = d.out.NewElements()
		}
		e := d.elements
		for range n {
			if err := read(e); err != nil {
				return err
			}
			if e.Len() == fillRun {
				if err := take(e); err != nil {
					return err
				}
			}
		}
		if err := take(e); err != nil {
			return err
		}
		return d.put(f.Object())
	}
	if err := d.fillAside(n, take, read); err != nil {
		return err
	}
	return d.put(f.Object())
}

// fillAside reads elements while others are taken in. The first error in the file counts.
func (d *decoder) fillAside(n uint64, take, read func(*keyspace.Elements) error) error {
	full, empty := make(chan *keyspace.Elements, fillAhead), make(chan *keyspace.Elements, fillAhead)
	for range fillAhead {
		empty <- d.out.NewElements()
	}
	taken := make(chan error, 1)
	go func() {
		var err error
		for e := range full {
			if err == nil {
				err = take(e)
			}
			empty <- e
		}
		taken <- err
	}()
	var err error
	e := <-empty
	for ; n > 0 && err == nil; n-- {
		if e.Len() == fillRun {
			full <- e
			e = <-empty
		}
		err = read(e)
	}
	full <- e
	close(full)
	if before := <-taken; before != nil {
		return before
	}
	return err
}
