package rescue

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"slices"

	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/wal"
)

// Entry is a saved entry.
type Entry struct {
	wal.Position
	Prev    uint64 // the running checksum before it
	Encoded []byte // may refer to a spilled object
}

type link struct{ seq, chain uint64 }

// Entries is the union of what some nodes have saved.
type Entries map[link]Entry

// Entries reads the entries of some reports. It skips missing and damaged ones, which another node may have.
func (f Folder) Entries(ctx context.Context, reports []Report) (Entries, error) {
	all := Entries{}
	for _, r := range reports {
		if r.name == "" { // of a Disk
			continue
		}
		b, err := f.store.Get(ctx, r.name+entriesSuffix)
		if err == nil {
			err = all.add(b)
		}
		if err != nil && !errors.Is(err, s3segments.ErrNotFound) {
			return nil, err
		}
	}
	return all, nil
}

func (all Entries) add(b []byte) error {
	for len(b) >= lengthSize {
		end := lengthSize + int(binary.LittleEndian.Uint32(b))
		if end > len(b) {
			break
		}
		if err := all.Add(b[lengthSize:end]); err != nil {
			return err
		}
		b = b[end:]
	}
	return nil
}

// Add adds encoded entries, and skips damaged ones. Error: wal.ErrNewerFormat.
func (all Entries) Add(encoded ...[]byte) error {
	for _, b := range encoded {
		if e, err := wal.Decode(b); err == nil {
			all[link{e.Seq, e.Chain}] = Entry{e.Position(), e.Prev, bytes.Clone(b)}
		} else if errors.Is(err, wal.ErrNewerFormat) {
			return err
		}
	}
	return nil
}

// Has reports whether there is an entry that ends at a position.
func (all Entries) Has(at wal.Position) bool {
	_, ok := all[link{at.Seq, at.Chain}]
	return ok
}

// Ending returns the longest unbroken run of entries that ends at a position.
func (all Entries) Ending(at wal.Position) (run []Entry) {
	for e, ok := all[link{at.Seq, at.Chain}]; ok; e, ok = all[link{e.Seq - 1, e.Prev}] {
		run = append(run, e)
	}
	slices.Reverse(run)
	return run
}
