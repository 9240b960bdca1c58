package controlstate

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/internal/crypto/masterkey"
	"github.com/redoubtdb/redoubt/s3segments"
)

const formatVersion = 1

// ErrDamaged reports a generation that is not as it was written.
var ErrDamaged = errors.New("the object is damaged. Deleting it makes the previous generation count, without the latest changes and revocations")

// keyContext is the encryption context of data keys. A copy contains the CAs, so it needs the same KMS permission.
var keyContext = map[string]string{"redoubt:cluster": folder, "redoubt:purpose": "authority"}

// header is the unencrypted part of a generation.
type header struct {
	Version      int               `json:"version"`
	Installation string            `json:"installation"` // random; never changes
	Owner        string            `json:"owner"`        // random; each recovery changes it
	Generation   uint64            `json:"generation"`
	Digest       string            `json:"digest"` // see state.digest
	Saved        time.Time         `json:"saved"`  // when the state was read from etcd
	Key          masterkey.Wrapped `json:"key"`
}

// id is the same for all attempts to upload one state as one generation.
func (h *header) id() string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%s %d %s", h.Owner, h.Generation, h.Digest))
	return fmt.Sprintf("%x", sum[:16])
}

// dataKey encrypts all generations that one process writes, so that a KMS outage does not stop it.
type dataKey struct {
	aead    cipher.AEAD
	wrapped masterkey.Wrapped
}

func newDataKey(ctx context.Context, master *masterkey.Keys) (*dataKey, error) {
	secret := make([]byte, 32)
	rand.Read(secret)
	wrapped, err := master.Wrap(ctx, secret, keyContext)
	if err != nil {
		return nil, err
	}
	aead, err := newAEAD(secret)
	if err != nil {
		return nil, err
	}
	return &dataKey{aead, wrapped}, nil
}

func newAEAD(secret []byte) (cipher.AEAD, error) {
	block, err := aes.NewCipher(secret)
	if err != nil {
		return nil, err
	}
	return cipher.NewGCMWithRandomNonce(block)
}

// seal returns the object for a generation.
func (k *dataKey) seal(h header, s *state) ([]byte, error) {
	h.Version, h.Key = formatVersion, k.wrapped
	var plain bytes.Buffer
	w := gzip.NewWriter(&plain)
	if err := errors.Join(json.NewEncoder(w).Encode(s), w.Close()); err != nil {
		return nil, err
	}
	line := []byte(encode(h))
	return slices.Concat(line, []byte("\n"), k.aead.Seal(nil, nil, plain.Bytes(), line)), nil
}

// generation is a parsed object. Only open authenticates its header.
type generation struct {
	header
	line, sealed []byte
	store        *s3segments.Store // where it was read
}

func parseGeneration(object []byte, number uint64) (*generation, error) {
	g := &generation{}
	g.line, g.sealed, _ = bytes.Cut(object, []byte("\n"))
	switch err := json.Unmarshal(g.line, &g.header); {
	case g.Version > formatVersion:
		return nil, fmt.Errorf("it has format version %d, which needs a newer version of Redoubt", g.Version)
	case err != nil, g.Generation != number:
		return nil, ErrDamaged
	}
	return g, nil
}

func (g *generation) open(ctx context.Context, master *masterkey.Keys) (*state, error) {
	secret, err := master.Unwrap(ctx, g.Key, keyContext)
	if err != nil {
		return nil, err
	}
	aead, err := newAEAD(secret)
	if err != nil {
		return nil, err
	}
	plain, err := aead.Open(nil, nil, g.sealed, g.line)
	if err != nil {
		return nil, ErrDamaged
	}
	r, err := gzip.NewReader(bytes.NewReader(plain))
	if err != nil {
		return nil, err
	}
	s := &state{}
	if err := json.NewDecoder(r).Decode(s); err != nil {
		return nil, err
	}
	return s, nil
}

// encode is for types that cannot fail to encode.
func encode(v any) string {
	b, err := json.Marshal(v)
	if err != nil {
		panic(fmt.Sprintf("controlstate: encode %T: %v", v, err))
	}
	return string(b)
}
