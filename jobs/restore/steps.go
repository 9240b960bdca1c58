package restore

import (
	"bufio"
	"encoding/binary"
	"io"

	"github.com/redoubtdb/redoubt/snapshot/spool"
)

// step is a key that the plan changes.
type step struct {
	action verdict // create, overwrite or remove
	db     int
	key    []byte

	// The value, unless the action is remove.
	memory   int64
	expireAt int64 // Unix milliseconds; 0: never
	dump     []byte
}

// stepList is the steps of a part, on disk. Deletions come first, because they free memory. Within those and within
// the rest, the order is by database and name.
//
// Keys are apart from values, so that they can be scanned quickly. Each is encoded as the plan's checksum covers it:
// the action, then as uvarints the database and the length of the name, then the name.
type stepList struct {
	deleted, stored *spool.Spool // keys
	values          *spool.Spool // of stored: the memory, the expiry time and the dump's length as uvarints, then the dump
	count           int
	head            []byte
}

func newStepList(dir *spool.Dir) *stepList {
	return &stepList{deleted: dir.NewCompressed(), stored: dir.NewCompressed(), values: dir.New()}
}

func (l *stepList) close() {
	l.deleted.Close()
	l.stored.Close()
	l.values.Close()
}

// size is 0 for the nil list.
func (l *stepList) size() int64 {
	if l == nil {
		return 0
	}
	return l.deleted.Size() + l.stored.Size() + l.values.Size()
}

// add takes the steps by database and name.
func (l *stepList) add(st step) error {
	l.count++
	if st.action == remove {
		return l.write(l.deleted, st.key, uint64(st.action), uint64(st.db))
	}
	if err := l.write(l.stored, st.key, uint64(st.action), uint64(st.db)); err != nil {
		return err
	}
	return l.write(l.values, st.dump, uint64(st.memory), uint64(st.expireAt))
}

// write appends a record, which in all spools is two numbers and a string.
func (l *stepList) write(to *spool.Spool, text []byte, first, second uint64) error {
	l.head = l.head[:0]
	for _, n := range [...]uint64{first, second, uint64(len(text))} {
		l.head = binary.AppendUvarint(l.head, n)
	}
	if _, err := to.Write(l.head); err != nil {
		return err
	}
	_, err := to.Write(text)
	return err
}

func contentOf(s *spool.Spool) io.Reader { return io.NewSectionReader(s, 0, s.Size()) }

// encodedKeys reads the keys of all steps in order.
func (l *stepList) encodedKeys() io.Reader {
	return io.MultiReader(contentOf(l.deleted), contentOf(l.stored))
}

// recordReader reads the records of a stepList.
type recordReader struct{ *bufio.Reader }

func newRecordReader(r io.Reader) recordReader {
	return recordReader{bufio.NewReaderSize(r, spool.DefaultBlock)}
}

// next returns a record, whose string is new memory.
func (r recordReader) next() (first, second uint64, text []byte, err error) {
	var numbers [3]uint64
	for i := range numbers {
		if numbers[i], err = binary.ReadUvarint(r); err != nil {
			return 0, 0, nil, err
		}
	}
	text = make([]byte, numbers[2])
	_, err = io.ReadFull(r, text)
	return numbers[0], numbers[1], text, err
}

// nextKey returns a step without its value.
func (r recordReader) nextKey() (step, error) {
	action, db, key, err := r.next()
	return step{action: verdict(action), db: int(db), key: key}, err
}

// stepReader reads a stepList from its start.
type stepReader struct{ keys, values recordReader }

func (l *stepList) reader() stepReader {
	return stepReader{newRecordReader(l.encodedKeys()), newRecordReader(contentOf(l.values))}
}

func (r stepReader) next() (step, error) {
	st, err := r.keys.nextKey()
	if err != nil || st.action == remove {
		return st, err
	}
	memory, expireAt, dump, err := r.values.next()
	st.memory, st.expireAt, st.dump = int64(memory), int64(expireAt), dump
	return st, err
}
