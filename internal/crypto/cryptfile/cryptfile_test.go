package cryptfile

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"errors"
	"io"
	"math/rand/v2"
	"slices"
	"testing"
)

func written(t testing.TB, size int) (plain, stored []byte, key cipher.AEAD) {
	t.Helper()
	block, err := aes.NewCipher(make([]byte, 32))
	if err == nil {
		key, err = cipher.NewGCM(block)
	}
	plain = make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{}).Read(plain)
	var out bytes.Buffer
	w := NewWriter(&out, key)
	for part := range slices.Chunk(plain, 70_001) {
		_, failed := w.Write(part)
		err = errors.Join(err, failed)
	}
	if w.Size() != int64(size) || errors.Join(err, w.Close()) != nil {
		t.Fatalf("wrote %d of %d bytes: %v", w.Size(), size, err)
	}
	return plain, out.Bytes(), key
}

func bothWays(stored []byte, key cipher.AEAD) []io.Reader {
	return []io.Reader{NewReader(bytes.NewReader(stored), key), io.NewSectionReader(NewReaderAt(bytes.NewReader(stored), key), 0, 1<<30)}
}

func TestFilesComeBack(t *testing.T) {
	for _, size := range []int{0, 1, plainSize - 1, plainSize, plainSize + 1, 3 * plainSize} {
		plain, stored, key := written(t, size)
		for _, r := range bothWays(stored, key) {
			if got, err := io.ReadAll(r); err != nil || !bytes.Equal(got, plain) {
				t.Errorf("%d bytes by %T: %d, %v", size, r, len(got), err)
			}
		}
	}
}

func TestChangedFilesAreRefused(t *testing.T) {
	_, b, key := written(t, 2*plainSize+5)
	for what, stored := range map[string][]byte{
		"empty": nil, "cut between pieces": b[:storedSize], "cut in one": b[:len(b)-1], "longer": slices.Concat(b, []byte{0}),
		"flipped": slices.Concat([]byte{b[0] ^ 1}, b[1:]), "swapped": slices.Concat(b[storedSize:2*storedSize], b[:storedSize], b[2*storedSize:]),
	} {
		for _, r := range bothWays(stored, key) {
			if _, err := io.ReadAll(r); !errors.Is(err, ErrDamaged) {
				t.Errorf("%s, by %T: %v", what, r, err)
			}
		}
	}
}

func FuzzReader(f *testing.F) {
	_, good, key := written(f, 30)
	f.Add(good)
	f.Fuzz(func(t *testing.T, b []byte) {
		for _, r := range bothWays(b, key) {
			if _, err := io.ReadAll(r); (err == nil) != bytes.Equal(b, good) {
				t.Fatalf("%x: %v", b, err)
			}
		}
	})
}
