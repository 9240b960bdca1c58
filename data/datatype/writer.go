package datatype

import (
	"bytes"
	"cmp"
	"slices"
	"strconv"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/data/rdb"
)

// StableBytes is the length from which an emitted argument stays valid as long as the value, so that the receiver need
// not copy it.
const StableBytes = 256 << 10

// PieceLimit says when a command that adds a piece of a value is full. The element that reaches the limit is its last.
type PieceLimit struct {
	Bytes       int // of the elements; must be positive
	ArgOverhead int // bytes that each of their arguments counts besides its length
	Args        int // including the command's name and key; 0: no limit
}

var defaultLimit = PieceLimit{Bytes: 256 << 10, ArgOverhead: 16}

// reached reports whether a command is full, given the number and size of the arguments after its key.
func (l PieceLimit) reached(args, size int) bool {
	return size >= l.Bytes || l.Args > 0 && 2+args >= l.Args
}

var (
	wordSET     = []byte("SET")
	wordPXAT    = []byte("PXAT")
	wordRESTORE = []byte("RESTORE")
	wordABSTTL  = []byte("ABSTTL")
	wordREPLACE = []byte("REPLACE")
)

// Writer turns values into commands, none of them large unless one element is. It does not copy or change the value.
type Writer struct {
	// Emit gets each command, which is valid during the call (but see StableBytes). An error ends the write.
	Emit func(args ...[]byte) error
	// Exclusive makes sure that a command fails with BUSYKEY if the key is there already.
	Exclusive bool
	// Replace overwrites an existing key. Without it or Exclusive, the key must not exist. Set at most one of them.
	Replace bool
	// Preallocate writes the last piece of a string first, so that the receiver allocates the string once.
	Preallocate bool
	// Limit bounds a piece. The default is about 256 KiB.
	Limit PieceLimit
	// MaxDump bounds the payload of a RESTORE, beyond which the write fails with rdb.ErrTooLarge; 0: no limit.
	MaxDump int

	key, dump []byte
	piece     [][]byte
	size      int
	err       error
}

func number(n int64) []byte { return strconv.AppendInt(nil, n, 10) }

func (w *Writer) limit() PieceLimit { return cmp.Or(w.Limit, defaultLimit) }

// Write emits the commands that create a key, in pieces if the value exceeds the limit. expireAt may be keyspace.NoExpire.
func (w *Writer) Write(key []byte, v keyspace.Ref, expireAt int64) error {
	if v.MemoryUsed() > int64(w.limit().Bytes) {
		return w.WritePieces(key, v, expireAt)
	}
	return w.WriteWhole(key, v, expireAt)
}

// WriteWhole is Write with a single SET or RESTORE, whatever the value's size.
func (w *Writer) WriteWhole(key []byte, v keyspace.Ref, expireAt int64) error {
	w.key, w.err = key, nil
	switch at := expiryArg(expireAt); {
	case v.Type() != keyspace.TypeString || w.Exclusive:
		w.restore(v, at)
		return w.err
	case at > 0:
		return w.Emit(wordSET, key, v.Str(), wordPXAT, number(at))
	}
	return w.Emit(wordSET, key, v.Str())
}

// WritePieces is Write with commands that each add a part of the value, whatever its size. The expiry comes last.
func (w *Writer) WritePieces(key []byte, v keyspace.Ref, expireAt int64) error {
	w.key, w.err = key, nil
	if w.Exclusive {
		w.restoreGroups(nil) // fails if the key exists
	}
	if w.Exclusive || w.Replace {
		w.emit("DEL")
	}
	if d := types[v.Type()]; d.pieces != nil {
		d.pieces(w, v)
	} else {
		w.elements(d, v)
	}
	if at := expiryArg(expireAt); at > 0 {
		w.emit("PEXPIREAT", number(at))
	}
	return w.err
}

// expiryArg converts an expiry to RESTORE's form, in which 0 means none.
func expiryArg(expireAt int64) int64 {
	if expireAt == keyspace.NoExpire {
		return 0
	}
	return max(expireAt, 1)
}

func (w *Writer) restore(v keyspace.Ref, at int64) {
	if w.err == nil {
		w.dump, w.err = rdb.AppendDump(w.dump[:0], v, w.MaxDump)
	}
	switch {
	case w.err != nil:
	case w.Replace:
		w.err = w.Emit(wordRESTORE, w.key, number(at), w.dump, wordABSTTL, wordREPLACE)
	default:
		w.err = w.Emit(wordRESTORE, w.key, number(at), w.dump, wordABSTTL)
	}
	if len(w.dump) >= StableBytes {
		w.dump = nil // the receiver may keep it
	}
}

// retain returns an element that stays valid while its iterator advances. Iterators reuse memory only for short ones.
func retain(element []byte) []byte {
	if len(element) < StableBytes {
		return bytes.Clone(element)
	}
	return element
}

func (w *Writer) emit(name string, args ...[]byte) (ok bool) {
	if w.err == nil {
		w.err = w.Emit(append([][]byte{[]byte(name), w.key}, args...)...)
	}
	return w.err == nil
}

// add gathers an element for a command that takes many.
func (w *Writer) add(name string, element ...[]byte) (ok bool) {
	limit := w.limit()
	for _, e := range element {
		w.piece, w.size = append(w.piece, retain(e)), w.size+len(e)+limit.ArgOverhead
	}
	if limit.reached(len(w.piece), w.size) {
		w.flush(name)
	}
	return w.err == nil
}

func (w *Writer) flush(name string) {
	if len(w.piece) > 0 {
		w.emit(name, w.piece...)
	}
	clear(w.piece)
	w.piece, w.size = w.piece[:0], 0
}

// elements emits a collection by the command that adds its elements.
func (w *Writer) elements(d *description, v keyspace.Ref) {
	d.each(v, func(element ...[]byte) bool { return w.add(d.adder, element...) })
	w.flush(d.adder)
	if h := v.Hash(); h != nil && h.Expiring() > 0 {
		h.EachWithExpiry(func(field, _ []byte, at int64) bool {
			return at == keyspace.NoExpire || w.emit("HPEXPIREAT", number(at), []byte("FIELDS"), []byte("1"), field)
		})
	}
}

func (w *Writer) string(v keyspace.Ref) {
	s, size := v.Str(), w.limit().Bytes
	if w.Preallocate && len(s) > 0 {
		for end := len(s); end > 0; end -= size {
			start := max(0, end-size)
			w.emit("SETRANGE", number(int64(start)), s[start:end])
		}
		return
	}
	w.emit("SET", nil)
	for piece := range slices.Chunk(s, size) {
		w.emit("APPEND", piece)
	}
}

func (w *Writer) stream(v keyspace.Ref) {
	s := v.Stream()
	w.restoreGroups(s)
	s.Range(keyspace.StreamID{}, keyspace.MaxStreamID, func(e *keyspace.StreamEntry) bool {
		args := [][]byte{e.ID.Append(nil)}
		e.Each(func(field, value []byte) { args = append(args, retain(field), retain(value)) })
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
