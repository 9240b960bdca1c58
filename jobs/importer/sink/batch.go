package sink

import (
	"strconv"

	"github.com/tidwall/redcon"
)

const (
	// usualBytes keeps a batch well within an entry that etcd takes.
	usualBytes = 192 << 10
	// maxWords and maxBytes bound a batch by what a node takes as one command.
	maxWords = 1_000_000
	maxBytes = 700 << 20
)

// Batch is commands that are applied as one unit. The zero value is empty.
type Batch struct {
	body  []byte
	words int
	db    int
}

// Add appends a copy of a command for a database.
func (b *Batch) Add(db int, args ...[]byte) {
	if db != b.db {
		b.db = db
		b.Add(db, []byte("SELECT"), []byte(strconv.Itoa(db)))
	}
	b.body = redcon.AppendBulkString(b.body, strconv.Itoa(len(args)))
	for _, a := range args {
		b.body = redcon.AppendBulk(b.body, a)
	}
	b.words += 1 + len(args)
}

// Full tells whether it is time to send the batch.
func (b *Batch) Full() bool { return len(b.body) >= usualBytes }

// Fits tells whether a node would still take the batch with this command.
func (b *Batch) Fits(args [][]byte) bool {
	size := len(b.body)
	for _, a := range args {
		size += len(a)
	}
	return b.words+len(args) <= maxWords && size <= maxBytes
}

// request is the batch as IMPORT APPLY.
func (b *Batch) request(source, position string) []byte {
	r := redcon.AppendArray(make([]byte, 0, len(b.body)+len(source)+len(position)+64), 4+b.words)
	for _, word := range []string{"IMPORT", "APPLY", source, position} {
		r = redcon.AppendBulkString(r, word)
	}
	return append(r, b.body...)
}

// Size is the batch's length in bytes.
func (b *Batch) Size() int { return len(b.body) }
