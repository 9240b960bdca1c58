package masterkey

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestFileWithSeveralKeys(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	old, err := NewFile()
	check(err)
	next, err := NewFile()
	check(err)
	path := filepath.Join(t.TempDir(), "key")
	check(os.WriteFile(path, old.Encode(), 0o600))
	running, err := Open([]string{"file:" + path})
	check(err)
	before, err := running.Wrap(t.Context(), []byte("before"), nil)
	check(err)

	rotated, err := ParseFile(bytes.ReplaceAll(next.With(old).With(next).Encode(), []byte("\n"), []byte("\r\n")))
	check(err)
	after, err := rotated.Keys().Wrap(t.Context(), []byte("after"), nil)
	check(err)
	if len(rotated.Keys().IDs()) != 2 || after.Key != next.Keys().ID() || !rotated.Covers(old) || old.Covers(rotated) {
		t.Errorf("the file has %v, and wraps with %s", rotated.Keys().IDs(), after.Key)
	}
	_, err = rotated.Keys().Unwrap(t.Context(), before, nil)
	check(err)
	if _, err := running.Unwrap(t.Context(), after, nil); !errors.Is(err, ErrMissing) {
		t.Errorf("the old key alone: %v", err)
	}
	check(os.WriteFile(path, old.With(next).Encode(), 0o600))
	if got, err := running.Unwrap(t.Context(), after, nil); string(got) != "after" || running.ID() != before.Key {
		t.Errorf("a key that was added to the file: %q, %v", got, err)
	}
	if _, err := ParseFile(rotated.Encode()[:100]); err == nil {
		t.Error("a truncated file is accepted")
	}
}
