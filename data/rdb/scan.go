package rdb

import (
	"io"

	"github.com/redoubtdb/redoubt/data/keyspace"
)

// Key is a key of a file. Name and Value are valid only during the call that is given them.
type Key struct {
	DB       int
	Name     []byte
	ExpireAt int64 // Unix milliseconds, which may be past, or keyspace.NoExpire
	Value    keyspace.Ref
}

// ScanOptions say who is given the parts of a file. Any function may be nil; an error of one
// ends the reading.
type ScanOptions struct {
	MaxString int64 // as in LoadOptions
	Key       func(Key) error
	Library   func(name, code string) error
	// Aux is given the aux fields of up to 1 KiB.
	Aux func(name, value string) error
	// Skip and Module are as in LoadOptions.
	Skip   func(Skipped) error
	Module func(*ModuleData) (taken bool, _ error)
}

// Scan hands over a file of unknown size part by part, in the file's order and on the caller's
// goroutine. It holds one value at a time, so it does not notice a key that is there twice, and
// the checksum is known to be right only when it returns. It waits for nothing beyond the file's
// end; rest is what follows there.
//
// Errors: those of Load, and of the functions.
func Scan(r io.Reader, o ScanOptions) (info *Info, rest io.Reader, err error) {
	d := newDecoder(r, keyspace.New(keyspace.Config{Databases: 1}), LoadOptions{Size: -1, MaxString: o.MaxString, Skip: o.Skip, Module: o.Module})
	d.scan, d.alone = &o, true
	if err := d.load(); err != nil {
		return nil, nil, err
	}
	return &d.info, d.in.rest(), nil
}

// handOver gives away the key that was just read.
func (d *decoder) handOver() error {
	defer d.out.Clear()
	if d.scan.Key == nil {
		return nil
	}
	return d.scan.Key(Key{DB: d.number, Name: d.key, ExpireAt: d.expire, Value: d.out.Last()})
}
