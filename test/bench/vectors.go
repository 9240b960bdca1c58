package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// runVectors compares the vector indexes with hnswlib and faiss. The indexes are internal to package node, so a
// program below it takes the measurements.
func (b *bencher) runVectors(ctx context.Context, h *testenv.Program, count int, out io.Writer) error {
	root, err := testenv.FindRoot()
	if err != nil {
		return err
	}
	program := filepath.Join(h.TempDir(), "vectorbench")
	for _, args := range [][]string{
		{filepath.Join(root, "scripts", "vector-peers")},
		{"go", "build", "-o", program, "./node/search/vectorbench"},
		{program, "-vectors", strconv.Itoa(count)},
	} {
		cmd := exec.CommandContext(ctx, args[0], args[1:]...)
		cmd.Dir, cmd.Stdout, cmd.Stderr = root, out, b.progress
		cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
		if err := cmd.Run(); err != nil {
			return fmt.Errorf("%s: %w", filepath.Base(args[0]), err)
		}
	}
	return nil
}
