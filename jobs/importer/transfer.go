package importer

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/internal/resp/respreply"
	"github.com/redoubtdb/redoubt/jobs/importer/split"
)

// transfer applies a write that computes a key from keys of other shards, such as RENAME. The source has moved on, so the inputs
// are read from the cluster. No shard is sent anything later until the result is committed. After an interruption,
// either the result's shard has it, or the stream leads the other shards to the same inputs again.
//
// Within a transaction, this commits the first part of it on the shards concerned.
func (f *follower) transfer(ctx context.Context, t *split.Transfer) error {
	to := f.a.target.owner(t.Key)
	if f.offset <= f.lanes[to].applied {
		return nil
	}
	err := t.Run(
		func(commands ...[]string) ([]respreply.Reply, error) { return f.read(ctx, commands) },
		func(args ...[]byte) error { return f.addTo(ctx, to, t.DB, args) })
	if errors.Is(err, split.ErrDiverged) || respreply.Code(err) == "WRONGTYPE" {
		return fmt.Errorf("%w: %w", errAnew, err)
	}
	if err != nil {
		return err
	}
	return f.commit(ctx, to, f.offset)
}

// commit waits until a shard has committed all of its commands, which lead to offset.
func (f *follower) commit(ctx context.Context, shard int, offset int64) error {
	if f.lanes[shard].batch.Size() > 0 {
		if err := f.send(ctx, shard, f.position(offset, true), func() {}); err != nil {
			return err
		}
	}
	return f.a.out[shard].Drain(ctx)
}

// read is the split.Reader of the current command.
func (f *follower) read(ctx context.Context, commands [][]string) ([]respreply.Reply, error) {
	places := map[int][]int{}
	for i, c := range commands {
		shard := f.a.target.owner([]byte(c[1]))
		if f.offset <= f.lanes[shard].applied {
			return nil, fmt.Errorf("%w: a shard has lost writes that others depend on", split.ErrDiverged)
		}
		places[shard] = append(places[shard], i)
	}
	all := make([]respreply.Reply, len(commands))
	g, wait := errgroup.WithContext(ctx)
	for shard, at := range places {
		g.Go(func() error {
			if err := f.commit(wait, shard, f.previous); err != nil {
				return err
			}
			var requests [][]string
			for _, i := range at {
				requests = append(requests, append([]string{"IMPORT", "READ", strconv.Itoa(f.db)}, commands[i]...))
			}
			replies, err := f.readShard(ctx, shard, requests)
			for j, r := range replies {
				all[at[j]] = r
			}
			return f.a.target.at(shard, err)
		})
	}
	return all, g.Wait()
}

// maxBrokenReads is how often a node may close the connection instead of answering the same read.
const maxBrokenReads = 8

// readShard waits out a failover.
func (f *follower) readShard(ctx context.Context, shard int, requests [][]string) (replies []respreply.Reply, err error) {
	l, part := &f.lanes[shard], fmt.Sprint(f.s.name, " reads ", shard)
	defer f.a.meter.problem(part, nil)
	wait := backoff.Backoff{Most: time.Second}
	for broken := 0; ; {
		if l.reader == nil {
			l.reader, err = f.a.target.shards[shard].dial(ctx)
		}
		if l.reader != nil {
			if replies, err = l.reader.All(requests...); err == nil {
				return replies, nil
			}
			l.reader.Close()
			if l.reader = nil; respreply.Code(err) == "" {
				broken++
			}
		}
		if broken == maxBrokenReads {
			return nil, fmt.Errorf("%w: a value cannot be read, and may exceed client-output-buffer-limit: %w", errAnew, err)
		}
		if respreply.Code(err) == "NOIMPORT" {
			err = ErrNoImport
		}
		if Permanent(err) {
			return nil, err
		}
		f.a.meter.problem(part, f.a.target.at(shard, err))
		if err := backoff.Sleep(ctx, wait.Next()); err != nil {
			return nil, err
		}
	}
}
