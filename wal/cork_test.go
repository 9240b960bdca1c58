package wal

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redoubtdb/redoubt/test/bubble"
)

type instantWriter struct{}

func (instantWriter) Append(context.Context, *Entry) error { return nil }

func TestCork(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		a := NewAppender(instantWriter{}, 1, Position{}, AppenderConfig{MaxBatch: 1000})
		defer a.Close()
		expect := func(when string, want uint64) {
			t.Helper()
			if synctest.Wait(); a.Committed() != want {
				t.Fatalf("%s: %d entries, want %d", when, a.Committed(), want)
			}
		}
		add := func(bytes int) {
			var u Unit
			u.Add(0, make([]byte, bytes))
			if _, err := a.Add(&u); err != nil {
				t.Fatal(err)
			}
		}
		expect("idle", 0)
		a.Cork(true)
		for entries := range uint64(2) {
			for range 2 {
				add(1)
				expect("corked", entries)
				time.Sleep(corkTime / 2)
			}
			expect("corkTime after the first unit", entries+1)
		}
		add(600)
		add(600)
		expect("with a full batch", 4)
		add(1)
		expect("corked again", 4)
		a.Cork(false)
		expect("uncorked", 5)
		add(1)
		expect("without a cork", 6)
	})
}
