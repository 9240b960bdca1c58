// Package keyfilter tells which keys a segment may have changes of, so that who looks for one key need not read the
// others' segments. It never says no of a key that is there, in any database.
//
// A filter is a Bloom filter of a power of two of 64-bit words, little-endian, at most 256 KiB. With h the key's xxHash64, a key
// sets in word h mod their number the bits that h's four highest groups of 6 bits count to. It is wrong about less than
// 3 % of other keys up to 200,000 keys a segment, and about more beyond. As stored, a byte comes first: 1 before the
// words, 2 before what keyring.Ring.Encrypt makes of them. A segment without a filter may have any key.
package keyfilter

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/bits"

	"github.com/cespare/xxhash/v2"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/snapshot/keyring"
	"github.com/redoubtdb/redoubt/wal"
)

const (
	storedPlain     = 1
	storedEncrypted = 2

	maxWords = 32 << 10
	// mostSet is how many of a word's bits may be set on average after the filter was made smaller.
	mostSet = 22
	// maxEntry is the size of an encrypted entry beyond which a second copy in memory costs more than a filter is worth.
	maxEntry = 4 << 20
)

// Filter is that of a segment; the empty one has every key.
type Filter []uint64

func (f Filter) place(key []byte) (word *uint64, mask uint64) {
	h := xxhash.Sum64(key)
	return &f[h&uint64(len(f)-1)], 1<<(h>>58) | 1<<(h>>52&63) | 1<<(h>>46&63) | 1<<(h>>40&63)
}

// MayHave tells whether the segment may change a key.
func (f Filter) MayHave(key []byte) bool {
	if len(f) == 0 {
		return true
	}
	word, mask := f.place(key)
	return *word&mask == mask
}

// folded lays one half over the other for as long as that leaves it sparse: how many keys come is not known before.
func (f Filter) folded() Filter {
	for len(f) > 1 {
		low, high := f[:len(f)/2], f[len(f)/2:]
		set := 0
		for i := range low {
			set += bits.OnesCount64(low[i] | high[i])
		}
		if set > mostSet*len(low) {
			break
		}
		for i := range low {
			low[i] |= high[i]
		}
		f = low
	}
	return f
}

func purpose(first, last uint64) string {
	return fmt.Sprintf("filter of entries %d to %d", first, last)
}

// Open reads the stored filter of the segment with the entries first to last. Errors: wal.ErrCorrupt and those of
// keyring.Ring.Decrypt.
func Open(ctx context.Context, ring *keyring.Ring, first, last uint64, stored []byte) (f Filter, err error) {
	if len(stored) == 0 {
		return nil, nil
	}
	kind, b := stored[0], stored[1:]
	if kind == storedEncrypted {
		if b, err = ring.Decrypt(ctx, purpose(first, last), b); err != nil {
			return nil, err
		}
	}
	if kind != storedPlain && kind != storedEncrypted || len(b) < 8 || bits.OnesCount(uint(len(b))) != 1 {
		return nil, fmt.Errorf("%w: a filter of kind %d with %d bytes", wal.ErrCorrupt, kind, len(b))
	}
	f = make(Filter, len(b)/8)
	_, err = binary.Decode(b, binary.LittleEndian, []uint64(f))
	return f, err
}

// Builder makes the filter of one segment. It is a s3segments.FilterBuilder.
type Builder struct {
	table  *command.Table
	ring   *keyring.Ring
	reader *keyring.Reader
	filter Filter // nil: any key may have changed
	keys   []command.KeyPos
}

// NewBuilder finds the keys of effects by a table.
func NewBuilder(table *command.Table, ring *keyring.Ring) *Builder {
	return &Builder{table: table, ring: ring, reader: ring.Reader(), filter: make(Filter, maxWords)}
}

// errAnyKey: an effect names no key, as FLUSHALL and SWAPDB, which change all.
var errAnyKey = errors.New("keyfilter: any key may have changed")

// Add takes in the segment's next entry. With one whose keys cannot be told the segment gets no filter: sealing must
// not stop for it.
func (b *Builder) Add(ctx context.Context, e *wal.Entry) {
	if b.filter != nil && e.Kind == wal.KindEffects && b.add(ctx, e) != nil {
		b.filter = nil
	}
}

func (b *Builder) add(ctx context.Context, e *wal.Entry) error {
	if e.Encrypted && len(e.Payload) > maxEntry {
		return errAnyKey
	}
	e, err := b.reader.Open(ctx, e)
	if err != nil {
		return err
	}
	return wal.EachUnit(e.Payload, b.addUnit)
}

func (b *Builder) addUnit(effects []wal.Effect) error {
	for _, f := range effects {
		if command.IsImportEffect(f.Args) || command.IsStateEffect(f.Args) {
			continue
		}
		cmd, err := b.table.Lookup(f.Args)
		if err != nil {
			return err
		}
		if b.keys, err = cmd.AppendKeys(b.keys[:0], f.Args); err != nil || len(b.keys) == 0 {
			return errAnyKey
		}
		for _, k := range b.keys {
			if len(f.Args[k.Index]) > maxEntry { // to hash it cannot be interrupted
				return errAnyKey
			}
			word, mask := b.filter.place(f.Args[k.Index])
			*word |= mask
		}
	}
	return nil
}

// Finish returns the filter as it is stored: encrypted if an entry is, since it would confirm guesses of keys.
func (b *Builder) Finish(first, last uint64) []byte {
	if b.filter == nil {
		return nil
	}
	stored := []byte{storedPlain}
	for _, word := range b.filter.folded() {
		stored = binary.LittleEndian.AppendUint64(stored, word)
	}
	if b.reader.Generation() == 0 {
		return stored
	}
	encrypted, err := b.ring.Encrypt(purpose(first, last), stored[1:])
	if err != nil {
		return nil
	}
	return append([]byte{storedEncrypted}, encrypted...)
}
