package merge

import (
	"bytes"

	"github.com/redoubtdb/redoubt/internal/storage/logslice"
	"github.com/redoubtdb/redoubt/node/command"
	"github.com/redoubtdb/redoubt/node/keyspace"
	"github.com/redoubtdb/redoubt/node/resp"
	"github.com/redoubtdb/redoubt/wal"
)

// deferredString is a deferredValue that is divided by offset. The tag of a change is its offset. Its arguments are the
// new bytes and, if only some bits of one byte change, their mask.
type deferredString struct {
	d      *deferrer
	log    *effects
	length int
}

func (s *deferredString) close() { s.log.Close() }

// grain divides the size of a part. No change crosses a multiple of it.
func (s *deferredString) grain() int { return s.d.Piece / 16 }

func (s *deferredString) add(ref keyspace.Ref) error { return s.write(s.length, ref.Str(), nil) }

func (s *deferredString) write(at int, b, mask []byte) error {
	for s.length = max(s.length, at+len(b)); len(b) > 0; {
		n := min(len(b), s.grain()-at%s.grain())
		if err := s.d.write(s.log, uint64(at), false, b[:n], mask); err != nil {
			return err
		}
		at, b = at+n, b[n:]
	}
	return nil
}

// build applies changes to a new string, which stands for the bytes from an offset on.
func (s *deferredString) build(changes *effects, db *keyspace.DB, name []byte, from, length int, what string) error {
	if err := s.d.Reserve(int64(length), what); err != nil {
		return err
	}
	content, err := db.StringForWrite(name, length)
	if err != nil {
		return err
	}
	return changes.drain(s.d.m.decoding(func(r record, f wal.Effect) error {
		if at, b, mask := int(r.tag())-from, f.Args[0], f.Args[1]; len(mask) > 0 {
			content[at] = content[at]&^mask[0] | b[0]
		} else {
			copy(content[at:], b)
		}
		return nil
	}))
}

func (s *deferredString) restore(ks *keyspace.Keyspace, key logslice.Key, what string) error {
	return s.build(s.log, ks.DB(key.DB), key.Name, 0, s.length, what)
}

func (s *deferredString) pieces(key keyspace.Ref, fn func(keyspace.Piece) error) error {
	size := s.grain() * max(16, s.length/fanOut/s.grain()+1)
	partOf := func(at uint64) int { return int(at) / size }
	return s.d.eachPart(s.log, max(s.length-1, 0)/size+1, partOf, func(i int, part *effects) error {
		ks := newScratch()
		defer ks.Close()
		if err := s.build(part, ks.DB(0), key.Key(), i*size, min(size, s.length-i*size), "a part of a large string"); err != nil {
			return err
		}
		return fn(keyspace.Piece{Ref: scratchPiece(ks, key), Offset: i * size, Total: s.length})
	})
}

// patch defers an APPEND, SETRANGE or SETBIT, if the string is large or will be. args follow the key.
func (d *deferrer) patch(name string, key logslice.Key, args [][]byte) error {
	ref, v, found := d.lookup(key)
	s, _ := v.(*deferredString)
	var at int64
	switch {
	case s != nil:
		at = int64(s.length)
	case v != nil, found && ref.Type() != keyspace.TypeString, !d.mayDefer(key.Name):
		return errNeedsWhole
	case found:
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
	case !valid, at < 0, at > int64(command.MaxString-len(b)), s == nil && (len(b) == 0 || int(at)+len(b) <= d.Piece):
		return errNeedsWhole
	case len(b) == 0:
		return nil
	case s != nil:
		return s.write(int(at), b, mask)
	case !found:
		d.begin(key, keyspace.TypeString, keyspace.NoExpire)
	default:
		if err := d.evict(key); err != nil {
			return err
		}
	}
	return d.patch(name, key, args)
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
