package masterkey

import (
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
)

const (
	keySize         = 32
	fingerprintSize = 8
)

// fileKey wraps with AES-256-GCM and a random nonce.
type fileKey struct {
	name string
	aead cipher.AEAD
}

func newFileKey(secret []byte) (key, error) {
	drawn, err := hkdf.Key(sha256.New, secret, nil, "redoubt master key", keySize+fingerprintSize)
	if err != nil {
		return nil, err
	}
	block, err := aes.NewCipher(drawn[:keySize])
	if err != nil {
		return nil, err
	}
	aead, err := cipher.NewGCMWithRandomNonce(block)
	return fileKey{name: fmt.Sprintf("file#%x", drawn[keySize:]), aead: aead}, err
}

func (k fileKey) id() string { return k.name }

func (k fileKey) opens(id string) bool { return id == k.name }

func (k fileKey) wrap(_ context.Context, secret []byte, bound map[string]string) ([]byte, error) {
	return k.aead.Seal(nil, nil, secret, canonical(bound)), nil
}

func (k fileKey) unwrap(_ context.Context, blob []byte, bound map[string]string) ([]byte, error) {
	secret, err := k.aead.Open(nil, nil, blob, canonical(bound))
	if err != nil {
		return nil, fmt.Errorf("%w: %s did not wrap this secret for %v: it is damaged, or was copied from elsewhere", ErrRefused, k.name, bound)
	}
	return secret, nil
}

// canonical is the one way to write pairs as bytes.
func canonical(bound map[string]string) (b []byte) {
	for _, name := range slices.Sorted(maps.Keys(bound)) {
		b = fmt.Appendf(b, "%d:%s%d:%s", len(name), name, len(bound[name]), bound[name])
	}
	return b
}
