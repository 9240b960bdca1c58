package rdb

import (
	"io"

	"github.com/redoubtdb/redoubt/data/keyspace"
)

// Section is a sequence of records of one database's keys, as Reader.Split and RecordWriter produce them.
type Section struct {
	DB             int
	Keys, Expires  int
	ExpiringFields bool // a hash has some
	Size           int64
	Records        io.Reader
}

// Reader reads the section.
func (s Section) Reader(ks *keyspace.Keyspace) *Reader {
	in := &input{r: s.Records, buf: make([]byte, min(s.Size, ioBuffer)), size: s.Size}
	d := decoderOf(in, ks, LoadOptions{})
	d.number, d.info.Version = s.DB, fieldsVersion
	return &Reader{d: d, section: true}
}

func (e *encoder) section(s Section) error {
	e.beginDatabase(s.DB, s.Keys, s.Expires)
	for left := s.Size; left > 0 && e.out.flush() == nil; left -= int64(len(e.out.buf)) {
		e.out.buf = e.out.buf[:min(left, int64(cap(e.out.buf)))]
		if _, err := io.ReadFull(s.Records, e.out.buf); err != nil {
			return err
		}
	}
	return e.out.err
}

// RecordWriter encodes keys for a Section.
type RecordWriter struct{ e encoder }

// NewRecordWriter writes to w, which should be buffered.
func NewRecordWriter(w io.Writer) *RecordWriter {
	return &RecordWriter{encoder{out: &output{w: w, buf: make([]byte, 0, 4<<10), unsummed: true}}}
}

// Write writes a key's whole record. Errors: those of Save.
func (w *RecordWriter) Write(ref keyspace.Ref) error {
	err := w.e.value(ref.Key(), ref)
	if w.e.ref = (keyspace.Ref{}); err != nil {
		return err
	}
	return w.e.out.flush()
}
