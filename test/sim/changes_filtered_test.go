package sim

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/jobs/changes"
)

// valuesOf runs a stream to its end, or to a FLUSHDB, and returns the values of the keys that end in "k".
func valuesOf(ctx context.Context, stream *changes.Stream) (values []string, _ error) {
	defer stream.Close()
	err := stream.Run(ctx, func(b changes.Batch) error {
		for _, c := range b.Changes {
			if string(c.Effects[0].Command[0]) == "FLUSHDB" {
				return errInterrupted
			}
			for _, v := range c.Values {
				if strings.HasSuffix(string(v.Key), "k") {
					values = append(values, fmt.Sprintf("%s=%s", v.Key, string(v.Value)))
				}
			}
		}
		return nil
	})
	if errors.Is(err, errInterrupted) {
		err = nil
	}
	return values, err
}

// The selected key is computed from excluded ones before, during and after moves of its slot.
func TestFilteredChangesBorrowKeysThroughMoves(t *testing.T) {
	withMoves(t, ShardedOptions{Shards: 2, Nodes: 1}, func(c *moveTest) {
		c.run(0, 0, "SADD {b}k 0\nSADD {b}1 1\nSADD {b}2 2\nSADD {b}3 3\nSADD {b}4 4")
		c.run(1, 0, "SET {a}other v")
		c.fill(0, 300)
		o := changes.Options{Values: true, Match: []string{"*k"}, Budget: changes.NewBudget(256 << 10), TempDir: c.t.TempDir()}
		open := func(o changes.Options) *changes.Stream {
			stream, err := c.changeSource().Open(c.ctx, o)
			c.ok(err)
			return stream
		}
		live := open(o)
		start := changes.After(live.Position())
		var running sync.WaitGroup
		var followed []string
		running.Go(func() {
			var err error
			if followed, err = valuesOf(c.ctx, live); err != nil {
				c.t.Error(err)
			}
		})

		c.run(0, 0, "SUNIONSTORE {b}k {b}k {b}1")
		id := c.request(0, 1, 20_000)
		copying := c.awaitMove(id, "has copied keys", func(m *etcdfence.Move) bool { return m.Progress.Keys > 0 })
		if copying.Finished() {
			c.t.Fatal("the move has ended before the write")
		}
		c.run(0, 0, "SUNIONSTORE {b}k {b}k {b}2")
		c.finish(id, etcdfence.MoveDone)
		c.run(1, 0, "SADD {b}1 5\nSMOVE {b}3 {b}k 3")
		acquired := c.when(0, migration.Acquired)
		id = c.request(1, 0, 0)
		c.wait(acquired)
		c.finish(id, etcdfence.MoveDone)
		c.run(0, 0, "SUNIONSTORE {b}k {b}1 {b}4\nFLUSHALL\nSADD {b}4 6\nRENAME {b}4 {b}k\nFLUSHDB")
		running.Wait()

		want := []string{`{b}k=["0","1"]`, `{b}k=["0","1","2"]`, `{b}k=["0","1","2","3"]`, `{b}k=["1","4","5"]`, `{b}k=["6"]`}
		if !slices.Equal(followed, want) {
			c.t.Errorf("a running stream has %s, want %s", followed, want)
		}
		o.From, o.Once = start, true
		for _, o := range []changes.Options{o, {From: start, Once: true, Values: true}} {
			got, err := valuesOf(c.ctx, open(o))
			if err != nil || !slices.Equal(got, want) {
				c.t.Errorf("a later stream of %q has %s, want %s: %v", o.Match, got, want, err)
			}
		}
	})
}

func TestChangesAreRefusedWithTheSizeOfAllShards(t *testing.T) {
	withMoves(t, ShardedOptions{Shards: 2, Nodes: 1}, func(c *moveTest) {
		c.run(0, 0, "SETRANGE {b}k 500000 x")
		c.run(1, 0, "SETRANGE {a}k 500000 x")
		_, err := c.changeSource().Open(c.ctx, changes.Options{Deltas: true, Budget: changes.NewBudget(256 << 10), TempDir: c.t.TempDir()})
		if tooLarge, ok := errors.AsType[*changes.TooLargeError](err); !ok || tooLarge.Size < 1_000_000 {
			c.t.Error(err)
		}
	})
}
