package masterkey

import (
	"crypto/rand"
	"fmt"
	"io"
	"os"
	"slices"
)

const (
	// maxFile holds a monthly rotation for a thousand years.
	maxFile = 1 << 20
	// furtherKey precedes each key of a file but the first.
	furtherKey = "also:"
)

// File is the content of a key file. Its first key wraps. Any further ones only unwrap, so that the file from the
// latest rotation opens everything that was ever written:
//
//	6f1c...
//	also: 09be...
type File struct {
	secrets [][]byte
	keys    []key
}

// NewFile generates a key.
func NewFile() (File, error) {
	secret := make([]byte, keySize)
	rand.Read(secret)
	return ParseFile(File{secrets: [][]byte{secret}}.Encode())
}

// ReadFile reads a key file.
func ReadFile(path string) (File, error) {
	in, err := os.Open(path)
	if err != nil {
		return File{}, err
	}
	defer in.Close() // only read from
	b, err := io.ReadAll(io.LimitReader(in, maxFile))
	if err != nil {
		return File{}, err
	}
	return parseFile(path, b)
}

// ParseFile is the inverse of Encode. It also accepts base64, comments that begin with #, and a single key as raw bytes.
func ParseFile(content []byte) (File, error) { return parseFile("a key file", content) }

func parseFile(name string, content []byte) (f File, _ error) {
	secrets, err := parseSecrets(content)
	if err != nil {
		// A new key would not open the data, so the advice to generate one comes last.
		return File{}, fmt.Errorf("%s: %w. If data is encrypted with this key, correct the file or restore your copy of it. For a new key, run `openssl rand -hex %d`", name, err, keySize)
	}
	for _, secret := range secrets {
		k, err := newFileKey(secret)
		if err != nil {
			return File{}, err
		}
		f.secrets, f.keys = append(f.secrets, secret), append(f.keys, k)
	}
	return f, nil
}

// Encode returns the file's content, which is nil for the zero File.
func (f File) Encode() (content []byte) {
	prefix := ""
	for _, secret := range f.secrets {
		content, prefix = fmt.Appendf(content, "%s%x\n", prefix, secret), furtherKey+" "
	}
	return content
}

// Keys returns the file's keys, or nil for the zero File.
func (f File) Keys() *Keys {
	if len(f.keys) == 0 {
		return nil
	}
	return &Keys{all: f.keys}
}

// Has reports whether the file has the key with an ID.
func (f File) Has(id string) bool { return f.Keys().find(id) != nil }

// Covers reports whether the file has every key of another.
func (f File) Covers(other File) bool { return len(f.With(other).keys) == len(f.keys) }

// With returns the file followed by the keys that only the other one has.
func (f File) With(other File) File {
	_, added := other.Split(f.Keys().IDs()...)
	return File{slices.Concat(f.secrets, added.secrets), slices.Concat(f.keys, added.keys)}
}

// Split separates the keys with some IDs from the rest.
func (f File) Split(ids ...string) (named, rest File) {
	for i, k := range f.keys {
		to := &rest
		if slices.Contains(ids, k.id()) {
			to = &named
		}
		to.secrets, to.keys = append(to.secrets, f.secrets[i]), append(to.keys, k)
	}
	return named, rest
}
