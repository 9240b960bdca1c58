package masterkey

import (
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/internal/base/textfile"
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

// parseKey reads one key.
func parseKey(b []byte) (secret []byte, ok bool) {
	if len(b) == keySize {
		// Plain text of this length is a password, or half a key.
		return b, slices.ContainsFunc(b, func(c byte) bool { return c > '~' || c < '\t' })
	}
	decoded, err := textfile.Decode(b)
	if err != nil {
		return nil, false
	}
	text := strings.Trim(strings.Join(strings.Fields(string(decoded)), ""), `"'=`)
	for _, decode := range []func(string) ([]byte, error){hex.DecodeString, base64.RawStdEncoding.DecodeString, base64.RawURLEncoding.DecodeString} {
		if secret, err := decode(text); err == nil && len(secret) == keySize {
			return secret, true
		}
	}
	return nil, false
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
