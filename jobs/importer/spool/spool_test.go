package spool

import (
	"bytes"
	"io"
	"math/rand/v2"
	"os"
	"testing"
)

func TestKeepsOrderAndLeavesNothing(t *testing.T) {
	dir := t.TempDir()
	s := New(dir)
	defer s.Close()
	s.fileSize = 100
	source := rand.NewChaCha8([32]byte{})
	rng := rand.New(source)
	var want, got bytes.Buffer
	for range 2000 {
		_, err := io.CopyN(io.MultiWriter(s, &want), source, rng.Int64N(60))
		if err == nil {
			_, err = io.CopyN(&got, s, min(rng.Int64N(62), int64(want.Len()-got.Len())))
		}
		if err != nil || s.Empty() != (want.Len() == got.Len()) {
			t.Fatalf("after %d of %d bytes: %v", got.Len(), want.Len(), err)
		}
	}
	s.Finish()
	if _, err := io.Copy(&got, s); err != nil || !bytes.Equal(got.Bytes(), want.Bytes()) {
		t.Errorf("other bytes came out: %v", err)
	}
	if named, _ := os.ReadDir(dir); len(named) > 0 || len(s.files) > 1 {
		t.Errorf("%d files have names, %d are open", len(named), len(s.files))
	}
}

func TestFilesAreEncrypted(t *testing.T) {
	const secret = "a value of the source"
	seen := map[string]bool{secret: true}
	for range 2 {
		s := New(t.TempDir())
		defer s.Close()
		for range 2 { // the second overwrites the first
			b := []byte(secret)
			if _, err := s.Write(b); err != nil {
				t.Fatal(err)
			}
			if _, err := s.files[0].ReadAt(b, 0); err != nil || seen[string(b)] {
				t.Fatalf("the file has %q: %v", b, err)
			}
			seen[string(b)] = true
			if _, err := io.ReadFull(s, b); err != nil || string(b) != secret {
				t.Fatalf("read %q: %v", b, err)
			}
		}
	}
}
