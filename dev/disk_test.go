package dev

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// A full disk costs writes alone, and only as long as it is full.
func TestFullDisk(t *testing.T) {
	t.Parallel()
	var free atomic.Int64
	free.Store(1 << 40)
	dir := t.TempDir()
	d := start(t, Config{Dir: dir, freeBytes: func(string) (int64, error) { return free.Load(), nil }})
	c := client(t, d, 0)
	if err := c.Set(t.Context(), "k", "v", 0).Err(); err != nil {
		t.Fatal(err)
	}
	free.Store(diskReserve - 1)
	testenv.Eventually(t, testenv.Patience, "writes are refused", func(ctx context.Context) error {
		if err := c.Set(ctx, "k", "w", 0).Err(); err == nil || !strings.Contains(err.Error(), "the disk of "+dir) {
			return fmt.Errorf("got %v", err)
		}
		return nil
	})
	if got, err := c.Get(t.Context(), "k").Result(); err != nil || got == "" {
		t.Errorf("read: %q, %v", got, err)
	}
	free.Store(diskReserve)
	testenv.Eventually(t, testenv.Patience, "writes are taken again", func(ctx context.Context) error {
		return c.Set(ctx, "k", "x", 0).Err()
	})
}

func TestNewDirectoryOnFullDisk(t *testing.T) {
	_, err := Start(t.Context(), Config{Dir: t.TempDir(), freeBytes: func(string) (int64, error) { return 1 << 20, nil }})
	if !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("got %v", err)
	}
}
