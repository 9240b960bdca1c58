package rescue

import (
	"encoding/binary"
	"slices"
	"sync"

	"golang.org/x/sys/unix"

	"github.com/redoubtdb/redoubt/internal/mem/bufpool"
	"github.com/redoubtdb/redoubt/wal"
)

const (
	// TailLimit is how many bytes a node retains: a head of 64 MiB, and the sealed entries that share its first chunk.
	// The head is larger only while sealing is far behind.
	TailLimit = 64<<20 + chunkSize

	chunkSize = 1<<20 + 64<<10 // fits the largest entry that etcd stores in one key

	// In memory, an entry follows its seq and its length.
	seqSize, lengthSize = 8, 4
)

// Tail holds a node's copy of the log head, and implements etcdfence.HeadCopy. Its memory is outside the Go heap, where
// the garbage collector would double it. Above its limit it drops the oldest entries, so it is complete again as soon
// as those are sealed. It is safe for concurrent use.
type Tail struct {
	mu        sync.Mutex
	limit     int
	size      int      // of the records in chunks
	chunks    []chunk  // oldest first
	spare     [][]byte // reused until Shrink, which saves page faults under load
	committed wal.Position
	led       int64
	sealed    uint64
}

type chunk struct {
	records []byte
	last    uint64 // the highest seq among them
}

// all yields each entry's seq, and the entry after its length.
func (c chunk) all(yield func(seq uint64, record []byte) bool) {
	for b := c.records; len(b) > 0; {
		end := seqSize + lengthSize + int(binary.LittleEndian.Uint32(b[seqSize:]))
		if !yield(binary.LittleEndian.Uint64(b), b[seqSize:end]) {
			return
		}
		b = b[end:]
	}
}

// NewTail returns a Tail of at most limit bytes. The caller closes it.
func NewTail(limit int) *Tail { return &Tail{limit: limit} }

// Entry retains an entry. One for which there is no memory leaves a gap, which a recovery reports.
func (t *Tail) Entry(e *wal.Entry, stored []byte) {
	if stored == nil {
		if len(e.Payload) > TailLimit {
			return
		}
		stored = wal.Encode(nil, e)
	}
	size := seqSize + lengthSize + len(stored)
	t.mu.Lock()
	defer t.mu.Unlock()
	if size > t.limit {
		return
	}
	for t.size+size > t.limit {
		t.dropOldest()
	}
	if c := t.room(size); c != nil {
		c.records = binary.LittleEndian.AppendUint64(c.records, e.Seq)
		c.records = binary.LittleEndian.AppendUint32(c.records, uint32(len(stored)))
		c.records = append(c.records, stored...)
		c.last, t.size = max(c.last, e.Seq), t.size+size
	}
}

// room returns the last chunk, which has size bytes free, or nil if the system has no memory.
func (t *Tail) room(size int) *chunk {
	if n := len(t.chunks) - 1; n >= 0 && cap(t.chunks[n].records)-len(t.chunks[n].records) >= size {
		return &t.chunks[n]
	}
	var b []byte
	var err error
	if n := len(t.spare) - 1; n >= 0 && size <= chunkSize {
		b, t.spare = t.spare[n], t.spare[:n]
	} else if b, err = unix.Mmap(-1, 0, max(size, chunkSize), unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANON); err != nil {
		return nil
	}
	t.chunks = append(t.chunks, chunk{records: b[:0]})
	return &t.chunks[len(t.chunks)-1]
}

func (t *Tail) dropOldest() {
	b := t.chunks[0].records
	t.chunks, t.size = slices.Delete(t.chunks, 0, 1), t.size-len(b)
	if cap(b) == chunkSize {
		t.spare = append(t.spare, b)
	} else {
		unmap(b)
	}
}

func unmap(b []byte) { _ = unix.Munmap(b[:cap(b)]) } // fails only for memory that Mmap did not return

// Committed notes a committed position.
func (t *Tail) Committed(at wal.Position, own bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if at.Seq > t.committed.Seq {
		t.committed = at
	}
	if own {
		t.led = at.Epoch
	}
}

// Sealed drops the entries up to seq.
func (t *Tail) Sealed(seq uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.sealed = max(t.sealed, seq)
	for len(t.chunks) > 0 && t.chunks[0].last <= t.sealed {
		t.dropOldest()
	}
}

// Shrink returns the memory of dropped entries to the system.
func (t *Tail) Shrink() {
	t.mu.Lock()
	spare := t.spare
	t.spare = nil
	t.mu.Unlock()
	for _, b := range spare {
		unmap(b)
	}
}

// Close frees all memory. Later entries are ignored.
func (t *Tail) Close() {
	t.mu.Lock()
	for t.limit = 0; len(t.chunks) > 0; {
		t.dropOldest()
	}
	t.mu.Unlock()
	t.Shrink()
}

// End returns the last committed position, and whether it is still to be sealed.
func (t *Tail) End() (at wal.Position, unsealed bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.committed, t.committed.Seq > t.sealed
}

// CopyEntries implements etcdfence.HeadCopy. It returns those of one chunk, which bounds how long appends wait for it.
func (t *Tail) CopyEntries(buffer []byte, from, to uint64) (entries [][]byte, _ []byte) {
	t.mu.Lock()
	defer t.mu.Unlock()
	i := slices.IndexFunc(t.chunks, func(c chunk) bool { return c.last >= from })
	if i < 0 || len(t.chunks[i].records) > chunkSize {
		return nil, buffer
	}

	// The chunk's memory is reused as soon as the lock is released.
	buffer = bufpool.Grow(buffer[:0], len(t.chunks[i].records))
	for seq, record := range t.chunks[i].all {
		if seq > to {
			break
		}
		if seq >= from {
			start := len(buffer)
			buffer = append(buffer, record[lengthSize:]...)
			entries = append(entries, buffer[start:])
		}
	}
	return entries, buffer
}

// export fills in the Tail's part of a report, and returns the content of its entries object.
func (t *Tail) export(r *Report) []byte {
	t.mu.Lock()
	defer t.mu.Unlock()
	r.Seq, r.Epoch, r.Chain, r.Led = t.committed.Seq, t.committed.Epoch, t.committed.Chain, t.led
	out := make([]byte, 0, t.size)
	for _, c := range t.chunks {
		for seq, record := range c.all {
			if seq > t.sealed && seq <= r.Seq {
				out = append(out, record...)
			}
		}
	}
	return out
}
