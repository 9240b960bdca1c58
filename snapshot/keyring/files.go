package keyring

import (
	"context"
	"crypto/cipher"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/redoubtdb/redoubt/internal/crypto/cryptfile"
)

// FileMagic begins an encrypted file.
const FileMagic = "RDBTENC1"

const maxFileHeader = 64 << 10

// ErrNotYet: the shard has no data key.
var ErrNotYet = errors.New("the shard has no data key yet: start all its nodes with --encryption-key; `redoubt status` shows what they are waiting for")

// Encrypt encrypts a small text under the newest key that is held. purpose says what it is and where it belongs.
// Error: ErrNotYet.
func (r *Ring) Encrypt(purpose string, text []byte) ([]byte, error) {
	h := r.held.Load()
	if h.Generation == 0 {
		return nil, ErrNotYet
	}
	salt := random(saltSize)
	b := append(binary.LittleEndian.AppendUint32(nil, h.Generation), salt...)
	return r.draw(h.keys[h.Generation-1], salt, purpose).Seal(b, zeroNonce, text, nil), nil
}

// Decrypt undoes Encrypt for the same purpose. Errors: cryptfile.ErrDamaged, ErrLost and those of Learn.
func (r *Ring) Decrypt(ctx context.Context, purpose string, b []byte) ([]byte, error) {
	if len(b) < 4+saltSize {
		return nil, fmt.Errorf("%s: %w", purpose, cryptfile.ErrDamaged)
	}
	key, err := r.key(ctx, binary.LittleEndian.Uint32(b))
	if err != nil {
		return nil, err
	}
	text, err := r.draw(key, b[4:4+saltSize], purpose).Open(nil, zeroNonce, b[4+saltSize:], nil)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", purpose, cryptfile.ErrDamaged)
	}
	return text, nil
}

type fileHeader struct {
	Key  Record `json:"key"`
	Salt []byte `json:"salt"`
}

// NewFile returns what a file begins with, and the key of its content. Error: ErrNotYet.
func (r *Ring) NewFile() (header []byte, key cipher.AEAD, err error) {
	h := r.held.Load()
	if h.Generation == 0 {
		return nil, nil, ErrNotYet
	}
	f := fileHeader{Key: h.Record, Salt: random(saltSize)}
	f.Key.Earlier = nil
	b := must(json.Marshal(f))
	header = append(binary.LittleEndian.AppendUint32([]byte(FileMagic), uint32(len(b))), b...)
	return header, r.draw(h.keys[h.Generation-1], f.Salt, "file"), nil
}

// OpenFile reads a file of this shard, and of no other. Errors: those of Decrypt.
func (r *Ring) OpenFile(ctx context.Context, from io.Reader) (io.Reader, error) {
	f, err := readFileHeader(from)
	if err != nil {
		return nil, err
	}
	key, err := r.key(ctx, f.Key.Generation)
	if err != nil {
		return nil, err
	}
	return cryptfile.NewReader(from, r.draw(key, f.Salt, "file")), nil
}

// OpenFile reads a file of any cluster by the master keys. Errors: cryptfile.ErrDamaged and those of Ring.Learn.
func (k *Keys) OpenFile(ctx context.Context, from io.Reader) (io.Reader, error) {
	f, err := readFileHeader(from)
	if err != nil {
		return nil, err
	}
	key, err := f.Key.unwrap(ctx, k.master)
	if err != nil {
		return nil, err
	}
	return cryptfile.NewReader(from, f.Key.draw(key, f.Salt, "file")), nil
}

func readFileHeader(from io.Reader) (f fileHeader, err error) {
	b := make([]byte, len(FileMagic)+4)
	if _, err := io.ReadFull(from, b); err != nil {
		return f, fmt.Errorf("read the header of an encrypted file: %w", err)
	}
	n := binary.LittleEndian.Uint32(b[len(FileMagic):])
	if string(b[:len(FileMagic)]) != FileMagic || n > maxFileHeader {
		return f, fmt.Errorf("%w: missing encrypted-file header", cryptfile.ErrDamaged)
	}
	b = make([]byte, n)
	if _, err := io.ReadFull(from, b); err != nil {
		return f, fmt.Errorf("read the header of an encrypted file: %w", err)
	}
	if err = json.Unmarshal(b, &f); err == nil {
		err = f.Key.check()
	}
	if err != nil {
		return f, fmt.Errorf("%w: its header: %v", cryptfile.ErrDamaged, err)
	}
	return f, nil
}
