package wal

import (
	"crypto/cipher"
	"encoding/binary"
	"fmt"
	"math"

	"github.com/golang/snappy"

	"github.com/redoubtdb/redoubt/internal/mem/large"
	"github.com/redoubtdb/redoubt/wal/level"
)

// Sizes of an encrypted payload, see the package comment.
const (
	envelopeSize = 23
	tagSize      = 16
	// pieceSize bounds what is encrypted in one call, which Go cannot interrupt (package large).
	pieceSize = 256 << 10

	maxEncrypted = envelopeSize + MaxPayload + MaxPayload/pieceSize*tagSize
)

// KeyID says which key an entry is encrypted with.
type KeyID struct {
	Generation uint32   // of the shard's data key
	Salt       [16]byte // by chance, with which the term's key was drawn from that
}

// Encrypter encrypts a term's entries, from one goroutine.
type Encrypter struct {
	id   KeyID
	aead cipher.AEAD
	last uint64 // seq of the last entry
}

// NewEncrypter takes AES-256-GCM under a key that has encrypted nothing and that nobody else encrypts with.
func NewEncrypter(id KeyID, aead cipher.AEAD) *Encrypter { return &Encrypter{id: id, aead: aead} }

// Generation is that of the data key.
func (c *Encrypter) Generation() uint32 { return c.id.Generation }

// Encrypt returns the entry that takes e's place in the log: its payload compressed and encrypted, its running
// checksum over those bytes. The seq is the nonce, so each has to be above the last.
func (c *Encrypter) Encrypt(e *Entry) (*Entry, error) {
	if e.Seq <= c.last {
		return nil, fmt.Errorf("wal: refusing to encrypt entry %d after entry %d: a nonce could be reused", e.Seq, c.last)
	}
	c.last = e.Seq
	out := *e
	out.Level, out.Encrypted = max(e.Level, level.Encryption), true
	z := compressors.Get().(*compressor)
	defer compressors.Put(z)
	body, flags := z.compress(e.Payload)
	b := large.Make(0, envelopeSize+len(body)+(len(body)/pieceSize+1)*tagSize)
	b = binary.LittleEndian.AppendUint32(append(b, 0, markEncrypted, flags), c.id.Generation)
	b = append(b, c.id.Salt[:]...)
	bound := out.bound(b)
	for i, last := uint32(0), false; !last; i++ {
		n := min(len(body), pieceSize)
		last = n == len(body)
		b, body = c.aead.Seal(b, nonce(e.Seq, i, last), body[:n], bound), body[n:]
	}
	out.Payload = b
	out.Chain = out.checksum()
	return &out, nil
}

// KeyID is that of an Encrypted entry. Error: ErrCorrupt.
func (e *Entry) KeyID() (KeyID, error) {
	b := e.Payload
	if !e.Encrypted || len(b) < envelopeSize+tagSize || b[0] != 0 || b[1] != markEncrypted {
		return KeyID{}, fmt.Errorf("%w: entry %d has no key ID", ErrCorrupt, e.Seq)
	}
	return KeyID{Generation: binary.LittleEndian.Uint32(b[3:]), Salt: [16]byte(b[7:])}, nil
}

// Decrypt returns an Encrypted entry with its payload in plain text. The result has the same position, and Encode
// writes it as it was stored: plain text cannot get back into storage by mistake. Error: ErrCorrupt.
func (e *Entry) Decrypt(aead cipher.AEAD) (*Entry, error) {
	if _, err := e.KeyID(); err != nil {
		return nil, err
	}
	bound, rest := e.bound(e.Payload[:envelopeSize]), e.Payload[envelopeSize:]
	body := large.Make(0, len(rest))
	for i := uint32(0); len(rest) > 0; i++ {
		n := min(len(rest), pieceSize+tagSize)
		var err error
		if body, err = aead.Open(body, nonce(e.Seq, i, n == len(rest)), rest[:n], bound); err != nil {
			return nil, fmt.Errorf("%w: cannot decrypt entry %d: it was modified, or belongs to another cluster, shard or log position", ErrCorrupt, e.Seq)
		}
		rest = rest[n:]
	}
	out := *e
	out.Encrypted, out.ciphertext = false, e.Payload
	flags, size := e.Payload[2], len(body)
	if flags == flagSnappy {
		size, _ = snappy.DecodedLen(body) // decodeBody judges it
	}
	if err := out.decodeBody(flags, uint32(min(size, math.MaxInt32)), body, large.Decompress); err != nil {
		return nil, err
	}
	return &out, nil
}

// bound is what is authenticated beside the payload: all of the header that is known before.
func (e *Entry) bound(envelope []byte) []byte {
	h := e.chained()
	return append(append(h[:], byte(e.Level)), envelope...)
}

// nonce is that of a piece. That the last one is marked shows a payload that was cut off.
func nonce(seq uint64, piece uint32, last bool) []byte {
	if last {
		piece |= 1 << 31
	}
	return binary.LittleEndian.AppendUint32(binary.LittleEndian.AppendUint64(make([]byte, 0, 12), seq), piece)
}
