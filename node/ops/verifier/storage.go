package verifier

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/internal/sys/diskspace"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/verdict"
)

const (
	// storageShare is how many times the share of memory the work on storage gets, which takes no lock.
	storageShare = 4
	// longestWork bounds what counts as work between two pauses. The rest was probably a wait for S3.
	longestWork = 500 * time.Millisecond
	// The work is given up when less than memoryMargin is free, which is checked at guardEvery.
	memoryMargin = 16 << 20
	guardEvery   = 50 * time.Millisecond
	// outageGrace is how long the work waits for object storage.
	outageGrace = 5 * time.Second
)

// memoryNeed estimates the free memory for rebuilding data from storage. Large values stay on disk, and take a small
// share of their size. The rebuild itself asks for the memory of what it cannot divide.
func memoryNeed(data int64, tempInMemory bool) int64 {
	const buffers, share = 32 << 20, 16
	need := memoryMargin + min(2*data, buffers) + data/share
	if tempInMemory {
		need += data + data/2
	}
	return need
}

// spareDisk is the room for temporary files, less a reserve for an etcd member on the same disk.
func spareDisk() int64 {
	var fs syscall.Statfs_t
	if syscall.Statfs(os.TempDir(), &fs) != nil || fs.Blocks == 0 {
		return math.MaxInt64 // creating a file shows what is wrong
	}
	return min(diskspace.Spare(""), int64(fs.Bavail)*int64(fs.Bsize)-min(1<<30, int64(fs.Blocks)*int64(fs.Bsize)/10))
}

// sumStorage is the summer of what storage would restore.
func (a *answer) sumStorage(ctx context.Context, r *verdict.Report, progress func(string, int64, int64)) (*verdict.Sums, error) {
	if err := a.awaitEntry(ctx); err != nil {
		return nil, err
	}
	if err := a.env.Outage(); err != nil {
		return nil, err
	}
	need := memoryNeed(a.data, a.env.TempInMemory())
	if free := a.env.FreeMemory(need); need > free {
		return nil, fmt.Errorf("node %s needs %d MiB of free memory to read it, and has %d MiB", a.env.NodeID, need>>20, free>>20)
	}
	if spare := spareDisk(); spare < a.data {
		return nil, fmt.Errorf("node %s needs another %d MiB in %s to read it", a.env.NodeID, (a.data-spare)>>20+1, os.TempDir())
	}
	var guarding sync.WaitGroup
	defer guarding.Wait()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	guarding.Go(func() { cancel(a.guard(ctx)) })

	var tally *verdict.Tally
	rested := time.Now()
	progress("", 0, 0)
	at, from, err := a.env.Storage(a.hasRoom).Tally(ctx, snapshot.TallyOptions{
		UpTo: a.pass.Seq, Limits: a.limits,
		Begin: func() keyspace.Tally {
			tally = verdict.NewTally(a.pass.Scope)
			return tally.SumOf
		},
		Progress: func(p snapshot.Progress) {
			const scale = 1000
			progress(string(p.Phase), int64(p.Share*scale), scale)
			_ = backoff.Sleep(ctx, restAfter(min(time.Since(rested), longestWork), storageShare*a.percent())) // the work checks ctx
			rested = time.Now()
		},
	})
	switch {
	case errors.Is(err, command.ErrBadEffect) && ctx.Err() == nil: // its text may quote data, which must not reach etcd unencrypted
		a.env.Logger.Error("verification cannot replay the log", "err", err)
		r.Unreplayable = true
		return new(verdict.Sums), nil
	case err != nil:
		return nil, cmp.Or(context.Cause(ctx), err)
	case at.Seq != a.pass.Seq:
		return nil, fmt.Errorf("it was rebuilt up to entry %d instead of %d", at.Seq, a.pass.Seq)
	}
	r.Epoch, r.Snapshot = at.Epoch, from
	return tally.Sums(), nil
}

// hasRoom implements snapshot.Options.HasRoom. It keeps the node within its size, also where no cgroup enforces that.
func (a *answer) hasRoom(bytes int64) bool {
	need := bytes + memoryMargin
	return a.env.Room(need) >= need
}

// awaitEntry waits until the entry is committed and all nodes have begun there, so that storage is not read in vain.
func (a *answer) awaitEntry(ctx context.Context) error {
	err := a.await(ctx, 0, func(now *view) bool {
		return !slices.ContainsFunc(a.pass.Nodes, func(id string) bool {
			stage := now.reports[id].Stage
			return stage != verdict.Running && stage != verdict.Done
		})
	})
	for ; err == nil; err = backoff.Sleep(ctx, entryPoll) {
		if st, err := a.env.Shard.State(ctx); err != nil || st.Tail >= a.pass.Seq {
			return err
		}
	}
	return err
}

// guard returns when the work on storage must stop.
func (a *answer) guard(ctx context.Context) error {
	for available := time.Now(); backoff.Sleep(ctx, guardEvery) == nil; {
		switch outage := a.env.Outage(); {
		case a.env.FreeMemory(memoryMargin) < memoryMargin:
			return fmt.Errorf("node %s ran out of free memory while reading it", a.env.NodeID)
		case spareDisk() < 0:
			return fmt.Errorf("node %s ran out of space in %s while reading it", a.env.NodeID, os.TempDir())
		case outage == nil:
			available = time.Now()
		case time.Since(available) > outageGrace:
			return outage
		}
	}
	return nil
}
