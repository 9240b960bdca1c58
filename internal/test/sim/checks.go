package sim

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/internal/test/faults/audit"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/wal"
)

// checkWithin bounds each check in virtual time. Reading every key back takes a round trip for each.
const checkWithin = 10 * time.Minute

// check examines a healed shard whose clients have ended, up to the first violation. Its error is what kept it from that.
func (r *round) check(ctx context.Context) error {
	for _, check := range []func(context.Context) error{
		r.checkOnePrimary, r.checkHistories, r.checkDigests, r.checkSnapshot, r.checkRestart, r.checkNewerFormat,
	} {
		ctx, cancel := context.WithTimeout(ctx, checkWithin)
		err := check(ctx)
		cancel()
		if err != nil || len(r.violations()) > 0 {
			return err
		}
	}
	return nil
}

// catchUp waits until the auditor has checked the whole log, and returns its last entry.
func (r *round) catchUp(ctx context.Context) (tail uint64, err error) {
	st, err := r.Fence.State(ctx)
	if err != nil {
		return 0, err
	}
	return st.Tail, r.auditor.CatchUp(ctx, st.Tail)
}

// checkOnePrimary requires that one primary at a time explains the answers, in the order of the log's epochs.
func (r *round) checkOnePrimary(ctx context.Context) error {
	if _, err := r.catchUp(ctx); err != nil {
		return err
	}
	if err := audit.OnePrimary(r.auditor.Epochs(), r.env.Answers.List()); err != nil {
		r.env.Report("one primary", "%v", err)
	}
	return nil
}

// checkHistories has each workload check what its clients recorded.
func (r *round) checkHistories(ctx context.Context) (err error) {
	for _, w := range r.loads {
		c := r.env.NewClient()
		if !c.Connect(ctx) {
			return context.Cause(ctx)
		}
		err = errors.Join(err, w.Check(ctx, c))
		c.Close()
	}
	return err
}

// checkDigests requires that every node holds what the log says. Keys still expire, so it repeats the
// comparison until the log has stood still during one.
func (r *round) checkDigests(ctx context.Context) error {
	return await(ctx, "the digests are compared", func(ctx context.Context) error {
		tail, err := r.catchUp(ctx)
		if err != nil {
			return err
		}
		digests := map[string]string{"the log": r.auditor.Digest()}
		for _, n := range r.Nodes {
			if err := n.caughtUp(ctx, tail); err != nil {
				return err
			}
			digest, err := n.Do(ctx, "DEBUG", "DIGEST")
			if err != nil {
				return err
			}
			digests[n.ID] = fmt.Sprint(digest)
		}
		if after, err := r.catchUp(ctx); err != nil || after != tail {
			return errors.Join(err, fmt.Errorf("the log has gone on from entry %d", tail))
		}
		if err := audit.SameDigest(digests); err != nil {
			r.env.Report("digests", "%v", err)
		}
		return nil
	})
}

// checkSnapshot makes a last snapshot and compares it with a replay of the log.
func (r *round) checkSnapshot(ctx context.Context) error {
	err := r.snapshot(ctx, "last")
	if err == nil {
		_, err = r.repo().Verify(ctx, "last", snapshot.VerifyOptions{Replay: true, Heads: r.heads()})
	}
	if err != nil {
		r.env.Report("snapshot", "%v", err)
	}
	return nil
}

// checkRestart requires that all nodes load from snapshot, segments and head what they had in memory.
func (r *round) checkRestart(ctx context.Context) error {
	r.killAll()
	r.StartAll()
	if err := r.AwaitHealthy(ctx); err != nil {
		r.env.Report(checkRecovery, "after all nodes were killed: %v", err)
		return nil
	}
	return r.checkDigests(ctx)
}

func (r *round) killAll() {
	r.reportExits()
	for _, n := range r.Nodes {
		n.Kill()
	}
}

// checkNewerFormat appends an entry of a format that does not exist yet. Every node must exit and say so.
// The log is unusable afterwards.
func (r *round) checkNewerFormat(ctx context.Context) error {
	const formatByte, laterFormat = 3, 255
	r.killAll()
	time.Sleep(lease) // requests that are on their way arrive
	if _, err := r.catchUp(ctx); err != nil {
		return err
	}
	tail := r.auditor.Position()
	r.auditor.Suspend()
	e := tail.Next(wal.KindEffects, tail.Epoch, time.Now().UnixMilli(), nil)
	value := wal.Encode(nil, e)
	value[formatByte] = laterFormat
	if _, err := r.Admin.Etcd.Put(ctx, fmt.Sprintf("/redoubt/%s/shards/0000/log/%020d", Cluster, e.Seq), string(value)); err != nil {
		return err
	}
	r.StartAll()
	for _, n := range r.Nodes {
		err := await(ctx, n.ID+" exits", func(context.Context) error {
			if !errors.Is(n.Err(), wal.ErrNewerFormat) {
				return fmt.Errorf("running: %v, error: %v", n.Running(), n.Err())
			}
			return nil
		})
		if err != nil {
			r.env.Report("newer format", "the log ends with an entry of a later format: %v", err)
			break
		}
	}
	return nil
}
