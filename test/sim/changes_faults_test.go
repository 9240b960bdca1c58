package sim

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/jobs/changes"
	"github.com/redoubtdb/redoubt/jobs/changes/webhook"
	"github.com/redoubtdb/redoubt/test/sim/fabric"
	"github.com/redoubtdb/redoubt/test/sim/mems3"
)

// receiver takes changes at least once, and drops repeats per shard as the manual advises.
type receiver struct {
	*counterTable
	reached           map[int][]uint64 // seq and index, by shard
	requests, repeats int
}

func newReceiver(t *testing.T) *receiver {
	return &receiver{counterTable: newCounterTable(t, 0), reached: map[int][]uint64{}}
}

func (r *receiver) send(_ context.Context, b changes.Batch) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, c := range b.Changes {
		shard, number := 0, []uint64{c.Seq, uint64(c.Index)}
		if c.Shard != nil {
			shard = *c.Shard
		}
		if slices.Compare(number, r.reached[shard]) <= 0 {
			r.repeats++
			continue
		}
		r.reached[shard] = number
		r.apply(c)
	}
	return nil
}

// RoundTrip makes it a webhook that fails every fourth request.
func (r *receiver) RoundTrip(req *http.Request) (*http.Response, error) {
	defer req.Body.Close()
	if r.requests++; r.requests%4 == 0 {
		return &http.Response{StatusCode: http.StatusServiceUnavailable, Body: http.NoBody}, nil
	}
	var message struct{ Data changes.Batch }
	if err := json.NewDecoder(req.Body).Decode(&message); err != nil {
		return nil, err
	}
	return &http.Response{StatusCode: http.StatusNoContent, Body: http.NoBody}, r.send(req.Context(), message.Data)
}

// pumpWithFile is a process with a position file that crashes after every fifth batch, before it has stored the
// position. It restarts once up is closed, and after a failure at startup.
// resent counts the changes of those batches.
func (c *moveTest) pumpWithFile(ctx context.Context, path string, o changes.Options, send func(context.Context, changes.Batch) error, up <-chan struct{}) (resent int, _ error) {
	for {
		batches, started := 0, false
		sink, err := changes.OpenFileSink(path, c.changeSource().Describe(o), func(ctx context.Context, b changes.Batch) error {
			started = true
			if err := send(ctx, b); err != nil || len(b.Changes) == 0 {
				return err
			}
			if batches++; batches == 5 {
				resent += len(b.Changes)
				return errInterrupted
			}
			return nil
		})
		if err != nil {
			return resent, err
		}
		if err = errors.Join(c.changeSource().Pump(ctx, o, sink), sink.Close()); !started {
			err = backoff.Sleep(ctx, 10*time.Second)
		}
		if err != nil && !errors.Is(err, errInterrupted) {
			return resent, err
		}
		waitFor(ctx, up)
	}
}

func waitFor(ctx context.Context, closed <-chan struct{}) {
	select {
	case <-closed:
	case <-ctx.Done():
	}
}

// raiseScript can be repeated after a failure, and logs one SET.
const raiseScript = `if redis.call('GET', KEYS[1]) ~= ARGV[1] then redis.call('SET', KEYS[1], ARGV[1]) end return 1`

func TestShardedSinksResumeThroughFailoversAndAnS3Outage(t *testing.T) {
	withMoves(t, ShardedOptions{}, func(c *moveTest) {
		ctx, cancel := context.WithCancel(c.ctx)
		var running sync.WaitGroup
		defer running.Wait()
		defer cancel()
		oldest := changes.Options{From: c.from("oldest"), Deltas: true}
		table, file, late, hooked := newCounterTable(c.t, 0), newReceiver(c.t), newReceiver(c.t), newReceiver(c.t)
		hook, err := webhook.New(webhook.Config{
			URL: "http://127.0.0.1/", Secrets: base64.StdEncoding.EncodeToString(make([]byte, 32)), Logger: slog.New(slog.DiscardHandler), Transport: hooked,
		})
		c.ok(err)
		running.Go(func() {
			if err := table.pump(ctx, c.changeSource(), oldest); ctx.Err() == nil {
				c.t.Errorf("table: %v", err)
			}
		})
		follow := func(name string, r *receiver, send func(context.Context, changes.Batch) error, up <-chan struct{}) {
			path := filepath.Join(c.t.TempDir(), name)
			running.Go(func() {
				if resent, err := c.pumpWithFile(ctx, path, oldest, send, up); ctx.Err() == nil || r.repeats == 0 || r.repeats > resent {
					c.t.Errorf("%s: %d repeats of %d changes whose position was not stored: %v", name, r.repeats, resent, err)
				}
			})
		}
		atOnce, inOutage := make(chan struct{}), make(chan struct{})
		close(atOnce)
		follow("file", file, file.send, atOnce)
		follow("webhook", hooked, hook.Send, atOnce)
		follow("late", late, late.send, inOutage) // with a position from before the cluster was sharded
		// This one keeps running, and learns of the new shard only during the outage.
		stalled := newReceiver(c.t)
		stream, err := c.changeSource().Open(ctx, oldest)
		c.ok(err)
		running.Go(func() {
			defer stream.Close()
			err := stream.Run(ctx, func(b changes.Batch) error {
				if len(b.Changes) > 0 {
					waitFor(ctx, inOutage)
				}
				return stalled.send(ctx, b)
			})
			if ctx.Err() == nil || stalled.repeats > 0 {
				c.t.Errorf("stalled: %d repeats: %v", stalled.repeats, err)
			}
		})

		client, want := c.Client(), map[string]int{}
		raise := func() {
			for _, key := range []string{"a", "b", "c", "d", "b", "a"} {
				want[key]++
				c.ok(await(c.ctx, "a write succeeds", func(ctx context.Context) error {
					client.ReloadState(ctx)
					return client.Eval(ctx, raiseScript, []string{key}, want[key]).Err()
				}))
				time.Sleep(100 * time.Millisecond) // virtual
			}
		}
		raise()
		_, err = c.StartShard(c.ctx, 1)
		c.ok(err)
		c.reshardTo(2)
		for i, fault := range []struct {
			shard int
			phase migration.Phase
			cause func(*Node)
		}{{0, migration.Fenced, (*Node).Kill}, {0, migration.Acquired, (*Node).Kill}, {1, migration.Ready, (*Node).Stop}} {
			raise()
			primary, reached := c.primary(fault.shard), c.when(fault.shard, fault.phase)
			id := c.request(i%2, 1-i%2, 0)
			c.wait(reached)
			fault.cause(primary)
			raise()
			c.Shards[fault.shard].StartAll()
			c.finish(id, etcdfence.MoveDone)
			c.ok(c.AwaitHealthy(c.ctx))
		}

		heal := c.Fabric.Add(fabric.Rule{To: mems3.Host, Effect: fabric.Refuse})
		close(inOutage)
		raise()
		c.ok(await(c.ctx, "a running stream needs no S3", func(context.Context) error { return table.has(want) }))
		time.Sleep(3 * time.Minute) // longer than a request to S3 is retried
		heal()
		c.reshardTo(1)
		raise()
		for i, got := range []*counterTable{table, file.counterTable, hooked.counterTable, late.counterTable, stalled.counterTable} {
			c.ok(await(c.ctx, fmt.Sprint("sink ", i, " has all changes"), func(context.Context) error { return got.has(want) }))
		}
	})
}
