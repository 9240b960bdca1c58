package spool

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"testing"
	"testing/iotest"
)

func TestSpool(t *testing.T) {
	const block = 50
	var content []byte
	for i := 0; len(content) < 2*fileBlocks*block+70; i++ {
		content = fmt.Append(content, "secret ", i)
	}
	for name, open := range map[string]func(*Dir) *Spool{"plain": (*Dir).New, "compressed": (*Dir).NewCompressed} {
		t.Run(name, func(t *testing.T) {
			must := func(err error) {
				t.Helper()
				if err != nil {
					t.Fatal(err)
				}
			}
			path := t.TempDir()
			hasFiles := func(want int) {
				t.Helper()
				if files, _ := os.ReadDir(path); len(files) != want {
					t.Fatalf("%d files, want %d", len(files), want)
				}
			}
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			s := open(NewDir(ctx, path, block))
			_, err := s.Write(content)
			must(err)
			must(iotest.TestReader(io.NewSectionReader(s, 0, s.Size()), content))
			hasFiles(3)

			_, err = s.Consuming().ReadAt(make([]byte, fileBlocks*block+2), fileBlocks*block-1)
			must(err)
			hasFiles(2)

			stored, err := os.ReadFile(s.files[0].path)
			if must(err); bytes.Contains(stored, []byte("secret")) {
				t.Error("the file has plain text")
			}
			stored[3]++
			for _, damaged := range [][]byte{stored, nil} {
				must(os.WriteFile(s.files[0].path, damaged, 0o600))
				if _, err := s.ReadAt(make([]byte, 1), 0); err == nil || errors.Is(err, io.EOF) {
					t.Errorf("from a damaged file: %v", err)
				}
			}

			cancel()
			if _, err := s.Write(content); !errors.Is(err, context.Canceled) {
				t.Errorf("after the context has ended: %v", err)
			}
			s.Close()
			hasFiles(0)
		})
	}
}
