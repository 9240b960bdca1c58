package datatype

import (
	"bytes"
	"slices"
	"strconv"

	"github.com/redoubtdb/redoubt/node/keyspace"
	"github.com/redoubtdb/redoubt/snapshot/rdb"
)

// pieceBytes is the size beyond which a value goes in pieces, and about that of a piece.
const pieceBytes = 256 << 10

var (
	wordSET     = []byte("SET")
	wordPXAT    = []byte("PXAT")
	wordRESTORE = []byte("RESTORE")
	wordABSTTL  = []byte("ABSTTL")
)

// Writer turns values into commands, none of them large unless one element is. It does not copy or change the value.
type Writer struct {
	// Emit gets each command, which is valid during the call.
	Emit func(args ...[]byte) error
	// Exclusive makes sure that a command fails with BUSYKEY if the key is there already.
	Exclusive bool

	key, dump []byte
	piece     [][]byte
	size      int
	err       error
}

func number(n int64) []byte { return strconv.AppendInt(nil, n, 10) }

// Write emits what makes a key that is not there yet; expireAt may be keyspace.NoExpire.
func (w *Writer) Write(key []byte, v keyspace.Ref, expireAt int64) error {
	at := max(expireAt, 1)
	if expireAt == keyspace.NoExpire {
		at = 0
	}
	w.key, w.err = key, nil
	switch {
	case v.MemoryUsed() > pieceBytes:
		w.pieces(v)
		if at > 0 {
			w.emit("PEXPIREAT", number(at))
		}
	case v.Type() != keyspace.TypeString || w.Exclusive:
		w.restore(v, at)
	case at > 0:
		return w.Emit(wordSET, key, v.Str(), wordPXAT, number(at))
	default:
		return w.Emit(wordSET, key, v.Str())
	}
	return w.err
}

func (w *Writer) restore(v keyspace.Ref, at int64) {
	if w.err == nil {
		w.dump, w.err = rdb.AppendDump(w.dump[:0], v, 0)
	}
	if w.err == nil {
		w.err = w.Emit(wordRESTORE, w.key, number(at), w.dump, wordABSTTL)
	}
}

func (w *Writer) emit(name string, args ...[]byte) (ok bool) {
	if w.err == nil {
		w.err = w.Emit(append([][]byte{[]byte(name), w.key}, args...)...)
	}
	return w.err == nil
}

// add gathers an element for a command that takes many.
func (w *Writer) add(name string, element ...[]byte) (ok bool) {
	const overhead = 16
	for _, e := range element {
		w.piece, w.size = append(w.piece, bytes.Clone(e)), w.size+len(e)+overhead
	}
	if w.size >= pieceBytes {
		w.flush(name)
	}
	return w.err == nil
}

func (w *Writer) flush(name string) {
	if len(w.piece) > 0 {
		w.emit(name, w.piece...)
	}
	w.piece, w.size = nil, 0
}

func (w *Writer) pieces(v keyspace.Ref) {
	if w.Exclusive {
		w.restoreGroups(nil)
		w.emit("DEL")
	}
	if d := types[v.Type()]; d.pieces != nil {
		d.pieces(w, v)
	} else {
		w.elements(d, v)
	}
}

// elements emits a collection by the command that adds its elements.
func (w *Writer) elements(d *description, v keyspace.Ref) {
	d.each(v, func(element ...[]byte) bool { return w.add(d.adder, element...) })
	w.flush(d.adder)
	if h := v.Hash(); h != nil {
		h.EachWithExpiry(func(field, _ []byte, at int64) bool {
			return at == keyspace.NoExpire || w.emit("HPEXPIREAT", number(at), []byte("FIELDS"), []byte("1"), field)
		})
	}
}

func (w *Writer) string(v keyspace.Ref) {
	w.emit("SET", nil)
	for piece := range slices.Chunk(v.Str(), pieceBytes) {
		w.emit("APPEND", piece)
	}
}

func (w *Writer) stream(v keyspace.Ref) {
	s := v.Stream()
	w.restoreGroups(s)
	s.Range(keyspace.StreamID{}, keyspace.MaxStreamID, func(e *keyspace.StreamEntry) bool {
		args := [][]byte{e.ID.Append(nil)}
		e.Each(func(field, value []byte) { args = append(args, bytes.Clone(field), bytes.Clone(value)) })
		return w.emit("XADD", args...)
	})
	w.emit("XSETID", s.LastID().Append(nil), []byte("ENTRIESADDED"), strconv.AppendUint(nil, s.EntriesAdded(), 10),
		[]byte("MAXDELETEDID"), s.MaxDeletedID().Append(nil))
}

// restoreGroups makes a stream without entries that has the groups and producers of s, which may be nil. Only RESTORE can:
// no other command makes an entry pending that has been deleted.
func (w *Writer) restoreGroups(s *keyspace.Stream) {
	ks := keyspace.New(keyspace.Config{Databases: 1})
	defer ks.Close()
	bare := ks.NewStream()
	if s != nil {
		s.CopyGroupsAndProducers(bare)
	}
	db := ks.NewDB()
	db.SetObject(w.key, bare)
	v, _ := db.Lookup(w.key)
	w.restore(v, 0)
}
