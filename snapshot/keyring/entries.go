package keyring

import (
	"context"
	"crypto/cipher"
	"fmt"

	"github.com/redoubtdb/redoubt/wal"
)

func entriesOf(epoch int64) string { return fmt.Sprintf("entries of epoch %d", epoch) }

// Encrypter draws a new key for a term's entries from a generation that is held.
func (r *Ring) Encrypter(generation uint32, epoch int64) *wal.Encrypter {
	id := wal.KeyID{Generation: generation, Salt: [saltSize]byte(random(saltSize))}
	return wal.NewEncrypter(id, r.draw(r.held.Load().keys[generation-1], id.Salt[:], entriesOf(epoch)))
}

// Reader decrypts the entries of a log in their order, from one goroutine.
type Reader struct {
	ring  *Ring
	id    wal.KeyID // of the last encrypted entry
	epoch int64
	aead  cipher.AEAD
}

// Reader begins anywhere in the log.
func (r *Ring) Reader() *Reader { return &Reader{ring: r} }

// Generation is that of the last encrypted entry; 0: there was none.
func (r *Reader) Generation() uint32 { return r.id.Generation }

// Open returns a resolved entry with its payload in plain text. No primary writes plain effects once the log is
// encrypted, so such are refused. Errors: ErrLost and those of Ring.Learn.
func (r *Reader) Open(ctx context.Context, e *wal.Entry) (*wal.Entry, error) {
	if !e.Encrypted {
		if r.aead != nil && e.Kind == wal.KindEffects {
			return nil, fmt.Errorf("%w: entry %d is in plain text but follows encrypted entries: no node wrote it", wal.ErrCorrupt, e.Seq)
		}
		return e, nil
	}
	id, err := e.KeyID()
	if err != nil {
		return nil, err
	}
	if r.aead == nil || id != r.id || e.Epoch != r.epoch {
		key, err := r.ring.key(ctx, id.Generation)
		if err != nil {
			return nil, fmt.Errorf("entry %d is encrypted: %w", e.Seq, err)
		}
		r.id, r.epoch, r.aead = id, e.Epoch, r.ring.draw(key, id.Salt[:], entriesOf(e.Epoch))
	}
	return e.Decrypt(r.aead)
}
