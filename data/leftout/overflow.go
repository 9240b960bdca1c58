package leftout

import (
	"encoding/gob"
	"errors"
	"io"

	"github.com/redoubtdb/redoubt/data/rdb"
)

// heldPerKind is how many keys of a kind a List with an Overflow holds.
const heldPerKind = 5 * named

// Overflow is temporary storage, such as a spool.
type Overflow interface {
	io.Writer
	io.ReaderAt
	Size() int64
}

// overflow is an Overflow in use.
type overflow struct {
	stored  Overflow
	encoder *gob.Encoder
}

// Bounded returns a List that holds only the first few keys of each kind, and counts and stores the others.
// Until Recall, only Add and Lines may be called. That is all that an RDB file needs.
func Bounded(to Overflow) *List { return &List{overflow: &overflow{to, gob.NewEncoder(to)}} }

// addBounded is add for a List with an Overflow.
func (l *List) addBounded(s rdb.Skipped) error {
	k := l.kinds[s.What]
	if k == nil || s.Key == nil || k.held[s.Kept] < heldPerKind {
		l.add(s).held[s.Kept]++
		return nil
	}
	if s.Kept {
		k.storedPartly++
	} else {
		k.storedWhole++
	}
	return l.overflow.encoder.Encode(s)
}

// Recall loads the keys that a Bounded List has stored, and lifts the bound. It does nothing to any other List.
func (l *List) Recall() error {
	if l == nil {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.overflow == nil {
		return nil
	}
	stored := l.overflow.stored
	l.overflow = nil
	for _, k := range l.kinds {
		k.storedWhole, k.storedPartly = 0, 0
	}

	decoder := gob.NewDecoder(io.NewSectionReader(stored, 0, stored.Size()))
	for {
		s := rdb.Skipped{Key: []byte{}} // gob omits an empty key, and nil would mean that there is none
		err := decoder.Decode(&s)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		l.add(s)
	}
}
