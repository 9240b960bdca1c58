package sim

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/test/faults/audit"
	"github.com/redoubtdb/redoubt/wal"
)

// checkWithin bounds each check in virtual time. Reading every key back takes a round trip for each.
const checkWithin = 10 * time.Minute

// check examines a healed shard whose clients have ended, up to the first violation. Its error is what kept it from that.
func (r *round) check(ctx context.Context) error {
	for _, check := range []func(context.Context) error{
		r.checkMoves, r.checkOwnership, r.checkOnePrimary, r.checkHistories, r.checkDigests, r.checkSnapshot, r.checkVerified,
		r.checkRemoved, r.checkRestart, r.checkNewerFormat,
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
func (s *member) catchUp(ctx context.Context) (tail uint64, err error) {
	st, err := s.Fence.State(ctx)
	if err != nil {
		return 0, err
	}
	return st.Tail, s.auditor.CatchUp(ctx, st.Tail)
}

// checkOnePrimary requires that one primary at a time explains a shard's answers, in the order of its log's epochs.
func (r *round) checkOnePrimary(ctx context.Context) error {
	for _, s := range r.running() {
		if _, err := s.catchUp(ctx); err != nil {
			return err
		}
	}
	answers := r.env.Answers.List()
	for _, s := range r.all() {
		if err := audit.OnePrimary(s.auditor.Epochs(), r.env.Cluster.Answers(s.number, answers)); err != nil {
			r.env.Report("one primary", "%v", err)
		}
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

// checkDigests requires that every node holds what its shard's log says.
func (r *round) checkDigests(ctx context.Context) (err error) {
	for _, s := range r.running() {
		err = errors.Join(err, r.compareDigests(ctx, s))
	}
	return err
}

// compareDigests repeats the comparison until the log has stood still during one, because keys still expire.
func (r *round) compareDigests(ctx context.Context, s *member) error {
	return await(ctx, "the digests are compared", func(ctx context.Context) error {
		tail, err := s.catchUp(ctx)
		if err != nil {
			return err
		}
		digests := map[string]string{"the log": s.auditor.Digest()}
		for _, n := range s.Nodes {
			if err := n.caughtUp(ctx, tail); err != nil {
				return err
			}
			digest, err := n.Do(ctx, "DEBUG", "DIGEST")
			if err != nil {
				return err
			}
			digests[n.ID] = fmt.Sprint(digest)
		}
		if after, err := s.catchUp(ctx); err != nil || after != tail {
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
	names, err := r.snapshot(ctx, "last")
	for i := 0; err == nil && i < len(names); i++ {
		_, err = r.repo().Verify(ctx, names[i], snapshot.VerifyOptions{Replay: true, Heads: r.heads()})
	}
	if err != nil {
		r.env.Report("snapshot", "%v", err)
	}
	return nil
}

// checkVerified requires that each shard has verified its own memory, and has never raised an alarm.
func (r *round) checkVerified(ctx context.Context) error {
	if err := audit.Scrubbed(ctx, r.admin.Etcd, Cluster); err != nil {
		r.env.Report("verification", "%v", err)
	}
	for _, s := range r.members() {
		if err := audit.Verified(ctx, s.Fence); err != nil {
			r.env.Report("verification", "shard %d: %v", s.number, err)
		}
	}
	return nil
}

// alarmLog is the round's log. It reports a verdict at once, because a restored etcd may lose the record of it.
type alarmLog struct{ r *round }

func (l alarmLog) Write(line []byte) (int, error) {
	if bytes.Contains(line, []byte("verification found a difference")) {
		l.r.env.Report("verification", "%s", line)
	}
	if logsEviction(line) && l.r.plan.tinyBudgets && !l.r.clientsStall.Load() {
		l.r.env.Report(checkBudgets, "%s", line)
	}
	return l.r.result.log.Write(line)
}

// checkRestart requires that all nodes load from snapshot, segments and head what they had in memory.
func (r *round) checkRestart(ctx context.Context) error {
	r.killAll()
	if err := r.awaitHealthy(ctx); err != nil {
		r.env.Report(checkRecovery, "after all nodes were killed: %v", err)
		return nil
	}
	return r.checkDigests(ctx)
}

func (r *round) killAll() {
	r.reportExits()
	for _, s := range r.running() {
		for _, n := range s.Nodes {
			n.Kill()
		}
	}
}

// checkNewerFormat appends an entry of a format that does not exist yet. Every node must exit and say so.
// The log is unusable afterwards.
func (r *round) checkNewerFormat(ctx context.Context) error {
	const formatByte, laterFormat = 3, 255
	s := r.running()[0]
	r.killAll()
	time.Sleep(lease) // requests that are on their way arrive
	if _, err := s.catchUp(ctx); err != nil {
		return err
	}
	tail := s.auditor.Position()
	s.auditor.Suspend()
	e := tail.Next(wal.KindEffects, tail.Epoch, time.Now().UnixMilli(), nil)
	value := wal.Encode(nil, e)
	value[formatByte] = laterFormat
	if _, err := s.client.Put(ctx, fmt.Sprintf("/redoubt/%s/shards/%04d/log/%020d", Cluster, s.number, e.Seq), string(value)); err != nil {
		return err
	}
	s.StartAll()
	for _, n := range s.Nodes {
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
