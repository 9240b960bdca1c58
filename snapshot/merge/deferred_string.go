package merge

import (
	"bytes"
	"io"
	"sort"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/snapshot/logslice"
	"github.com/redoubtdb/redoubt/snapshot/spool"
	"github.com/redoubtdb/redoubt/wal"
)

// deferredString is a deferredValue that is divided by offset. A change has a spanTag. Its arguments are those of a
// fieldWrite, or else the new bytes and, if only some bits of one byte change, their mask.
type deferredString struct {
	d         *deferrer
	id        []byte       // its placeholder
	base      *spool.Spool // the content before the changes
	log       *effects
	length    int
	hasFields bool // the log has a fieldWrite
}

// spanTag encodes the bytes that a change covers, and spanOf decodes them.
func spanTag(at, size int) uint64 { return uint64(at)<<32 | uint64(at+size) }

func spanOf(r record) (at, end int) { return int(r.tag() >> 32), int(uint32(r.tag())) }

func (d *deferrer) newString() *deferredString {
	s := &deferredString{d: d, base: d.m.o.Dir.NewCompressed(), log: d.m.newEffects()}
	s.id = d.register(s)
	return s
}

func (s *deferredString) placeholder() []byte { return s.id }
func (s *deferredString) size() int64         { return int64(s.length) }
func (s *deferredString) confirm() error      { return nil }

func (s *deferredString) close() {
	s.base.Close()
	s.log.Close()
}

func (s *deferredString) add(ref keyspace.Ref) error {
	s.d.Tick()
	n, err := s.base.Write(ref.Str())
	s.length += n
	return err
}

func (s *deferredString) write(at int, b, mask []byte) error {
	for s.length = max(s.length, at+len(b)); len(b) > 0; {
		n := min(len(b), s.d.Piece/16)
		if err := s.d.write(s.log, spanTag(at, n), false, b[:n], mask); err != nil {
			return err
		}
		at, b = at+n, b[n:]
	}
	return nil
}

// build applies changes to a new string, which stands for the bytes from an offset on. It consumes those of the base.
func (s *deferredString) build(changes *effects, db *keyspace.DB, name []byte, from, length int, what string) error {
	if err := s.d.Reserve(int64(length), what); err != nil {
		return err
	}
	content, err := db.StringForWrite(name, length)
	if err != nil {
		return err
	}
	n, err := s.base.Consuming().ReadAt(window(content, 0, int(s.base.Size())-from), int64(from))
	if s.d.m.work += int64(n); err != nil {
		return err
	}
	return changes.drain(s.d.m.decoding(func(r record, f wal.Effect) error {
		at, end := spanOf(r)
		switch at, end, b, mask := at-from, end-from, f.Args[0], f.Args[1]; {
		case isFieldWrite(f):
			return s.d.applyField(content[at:end], f.Args)
		case len(mask) > 0:
			content[at] = content[at]&^mask[0] | b[0]
		default: // it may begin in an earlier part
			copy(content[max(at, 0):], b[max(-at, 0):])
		}
		return nil
	}))
}

func (s *deferredString) restore(ks *keyspace.Keyspace, key logslice.Key, what string) error {
	return s.build(s.log, ks.DB(key.DB), key.Name, 0, s.length, what)
}

// consume calls fn with each part, as the only key of a scratch keyspace, and closes the value.
func (s *deferredString) consume(name []byte, fn func(ks *keyspace.Keyspace, offset int) error) error {
	defer s.close()
	cuts, err := s.cuts()
	if err != nil {
		return err
	}
	partsOf := func(r record) (first, last int) {
		at, end := spanOf(r)
		return sort.SearchInts(cuts, at+1) - 1, sort.SearchInts(cuts, end) - 1
	}
	return s.d.eachPart(s.log, len(cuts)-1, partsOf, func(i int, part *effects) error {
		ks := newScratch()
		defer ks.Close()
		if err := s.build(part, ks.DB(0), name, cuts[i], cuts[i+1]-cuts[i], "a part of a large string"); err != nil {
			return err
		}
		return fn(ks, cuts[i])
	})
}

func (s *deferredString) pieces(key keyspace.Ref, fn func(keyspace.Piece) error) error {
	return s.consume(key.Key(), func(ks *keyspace.Keyspace, offset int) error {
		return fn(keyspace.Piece{Ref: scratchPiece(ks, key), Offset: offset, Total: s.length})
	})
}

// settle applies the changes to the base.
func (s *deferredString) settle() error {
	if s.log.Size() == 0 {
		return nil
	}
	old := *s
	*s = deferredString{d: s.d, id: s.id, base: s.d.m.o.Dir.NewCompressed(), log: s.d.m.newEffects()}
	return old.consume(s.id, func(ks *keyspace.Keyspace, _ int) error {
		ref, _ := ks.DB(0).Lookup(s.id)
		return s.add(ref)
	})
}

func (s *deferredString) clone() (deferredValue, error) {
	if s.length == 0 { // a long name has made it large, and an empty result would delete the target
		return nil, errNeedsWhole
	}
	c, err := s.d.newString(), s.settle()
	for c.length = s.length; c.base.Size() < s.size() && err == nil; s.d.Tick() {
		_, err = io.Copy(c.base, io.NewSectionReader(s.base, c.base.Size(), int64(s.d.Piece)))
	}
	s.d.m.work += s.size()
	return c, err
}

// largeString returns a key's deferred string, for a write that ends at an offset. It defers one that the write makes
// large. Error: errNeedsWhole.
func (d *deferrer) largeString(key logslice.Key, end int) (*deferredString, error) {
	ref, v, found := d.lookup(key)
	switch s, deferred := v.(*deferredString); {
	case deferred:
		return s, nil
	case v != nil, found && ref.Type() != keyspace.TypeString, !d.mayDefer(key.Name), end <= d.Piece:
		return nil, errNeedsWhole
	case !found:
		d.begin(key, keyspace.TypeString, keyspace.NoExpire)
	default:
		if err := d.evict(key); err != nil {
			return nil, err
		}
	}
	return d.largeString(key, end)
}

// patch defers an APPEND, SETRANGE or SETBIT, if the string is large or will be. args follow the key.
func (d *deferrer) patch(name string, key logslice.Key, args [][]byte) error {
	ref, v, found := d.lookup(key)
	s, _ := v.(*deferredString)
	var at int64
	if s != nil {
		at = int64(s.length)
	} else if found && ref.Type() == keyspace.TypeString {
		at = int64(len(ref.Str()))
	}
	b, mask, valid := args[len(args)-1], []byte(nil), true
	if name != "append" {
		at, valid = resp.ParseInt(args[0])
	}
	if name == "setbit" {
		if valid = valid && (string(b) == "0" || string(b) == "1"); valid {
			bit := byte(0x80) >> (at & 7)
			at, b, mask = at>>3, []byte{bit * (b[0] - '0')}, []byte{bit}
		}
	}
	switch {
	case !valid, at < 0, at > int64(command.MaxString-len(b)), s == nil && len(b) == 0:
		return errNeedsWhole
	case len(b) == 0:
		return nil
	}
	s, err := d.largeString(key, int(at)+len(b))
	if err != nil {
		return err
	}
	return s.write(int(at), b, mask)
}

// lengthAfter estimates the length to which the offsets of a command extend a string. args follow the key.
func lengthAfter(name string, args [][]byte) (length int64) {
	switch name {
	case "setrange":
		length, _ = resp.ParseInt(args[0])
	case "setbit":
		bits, _ := resp.ParseInt(args[0])
		length = bits / 8
	case "bitfield":
		for ; len(args) >= 3; args = args[1:] {
			if !command.EqualFold(args[0], "SET") && !command.EqualFold(args[0], "INCRBY") {
				continue
			}
			text, inWidths := bytes.CutPrefix(args[2], []byte("#"))
			bits, _ := resp.ParseInt(text)
			if width, _ := resp.ParseInt(bytes.TrimLeft(args[1], "iIuU")); inWidths {
				bits *= width
			}
			length = max(length, bits/8)
		}
	}
	if length > command.MaxString { // the command fails
		return 0
	}
	return length
}
