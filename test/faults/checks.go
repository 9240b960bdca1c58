package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/test/faults/audit"
	"github.com/redoubtdb/redoubt/test/faults/workload"
)

// healthyWithin bounds how long a healed cluster may take to be well, and a node
// to load and catch up.
const healthyWithin = time.Minute

// check judges the round after everything is healed and no client writes. What
// it finds are violations; its error is for what it could not judge.
func (r *round) check(ctx context.Context) error {
	steps := []struct {
		name string
		run  func(context.Context) error
		// settled: the check needs every slot to have an owner, and no move to be under way.
		settled bool
	}{
		{"moves", r.checkMoves, true},
		{"ownership", r.checkOwnership, true},
		{"histories", r.checkHistories, false},
		{"one primary", r.checkOnePrimary, false},
		{"digests", r.checkDigests, true},
		{"log", r.checkLog, true},
		{"snapshot", r.checkSnapshot, true},
		{"verification", r.checkVerified, true},
		{"removed shards", r.checkRemoved, true},
		{"restart", r.checkRestart, true},
		{"newer format", r.checkNewerFormat, true},
	}
	var errs []error
	for _, s := range steps {
		// Slowness must not hide a lost write. After any other violation, the round has its result.
		if r.shards > 0 && r.violated() && (s.settled || !r.timedOut()) {
			continue
		}
		r.journal.detail("checking %s", s.name)
		if err := s.run(ctx); err != nil {
			r.journal.detail("%s not fully checked: %v", s.name, err)
			errs = append(errs, fmt.Errorf("check %s: %w", s.name, err))
		}
	}
	return errors.Join(errs...)
}

func (r *round) violated() bool {
	kept, _ := r.env.List()
	return len(kept) > 0
}

// timedOut reports whether the cluster has been too slow, and has done nothing else wrong so far.
func (r *round) timedOut() bool {
	kept, _ := r.env.List()
	return len(kept) > 0 && !slices.ContainsFunc(kept, func(v violation) bool { return v.Workload != slowRecovery })
}

// checkHistories has every workload judge what its clients recorded.
func (r *round) checkHistories(ctx context.Context) error {
	if r.timedOut() { // the cluster may never answer again
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, 3*healthyWithin)
		defer cancel()
	}
	var errs []error
	for _, w := range r.loads {
		c := r.env.NewClient()
		c.Connect(ctx) // if it cannot, Check judges what it can and says so
		err := w.Check(ctx, c)
		c.Close()
		if errs = append(errs, err); err == nil || errors.Is(err, workload.ErrNotReadBack) {
			r.result.Operations[w.Name()] = w.Operations()
		}
	}
	return errors.Join(errs...)
}

// checkOnePrimary: the answers can be explained with at most one primary at any
// moment, in the order of the epochs in the log.
func (r *round) checkOnePrimary(ctx context.Context) error {
	// Taken first, so that the log then holds the epochs of all of them.
	answers := r.env.Answers.List()
	for _, s := range r.running() {
		if err := s.catchUp(ctx); err != nil {
			return err
		}
	}
	for _, s := range r.all {
		if err := audit.OnePrimary(s.auditor.Epochs(), r.env.Cluster.Answers(s.Number, answers)); err != nil {
			r.env.Report("one primary", "%v", err)
		}
	}
	return nil
}

// catchUp waits until the witness has seen the whole log.
func (s *shard) catchUp(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, healthyWithin)
	defer cancel()
	st, err := s.Shard().State(ctx)
	if err != nil {
		return err
	}
	return s.auditor.CatchUp(ctx, st.Tail)
}

// checkDigests: every node holds what its shard's log says (invariant 5 of docs/ARCHITECTURE.md).
func (r *round) checkDigests(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, healthyWithin)
	defer cancel()
	for _, s := range r.running() {
		// Keys go on expiring, so that the log may move on while nodes are asked.
		differ, err := s.sameDigests(ctx)
		for tries := 1; tries < 10 && differ != nil; tries++ {
			differ, err = s.sameDigests(ctx)
		}
		if err != nil {
			return err
		}
		if differ != nil {
			r.env.Report("digests", "%v", differ)
		}
	}
	return nil
}

// sameDigests compares all nodes and the witness once; the first error says how
// they differ, the second what kept them from being compared.
func (s *shard) sameDigests(ctx context.Context) (differ, err error) {
	before, err := s.Shard().State(ctx)
	if err != nil {
		return nil, err
	}
	digests := map[string]string{}
	for _, n := range s.Nodes {
		if digests[n.ID], err = s.Digest(ctx, n, before.Tail); err != nil {
			return nil, err
		}
	}
	if err := s.auditor.CatchUp(ctx, before.Tail); err != nil {
		return nil, err
	}
	digests["the log"] = s.auditor.Digest()
	return audit.SameDigest(digests), nil
}

// checkLog reads segments and head once more with the tool that people use.
func (r *round) checkLog(ctx context.Context) (err error) {
	for _, s := range r.members() {
		err = errors.Join(err, r.tool(ctx, "wal", "verify", "--shard", fmt.Sprint(s.Number)))
	}
	return err
}

// checkSnapshot makes a last snapshot of each shard, and has it loaded and compared with the
// log (invariant 9).
func (r *round) checkSnapshot(ctx context.Context) (err error) {
	for _, s := range r.members() {
		name, shard := fmt.Sprint("last-", s.Number), fmt.Sprint("--shard=", s.Number)
		err = errors.Join(err, r.tool(ctx, "snapshot", "create", shard, "--name", name), r.tool(ctx, "snapshot", "verify", shard, name))
	}
	return err
}

// checkVerified requires that each shard has verified its own memory, and has never raised an alarm.
func (r *round) checkVerified(ctx context.Context) error {
	soon, cancel := context.WithTimeout(ctx, healthyWithin)
	defer cancel()
	if err := audit.Scrubbed(soon, r.cluster.EtcdClient(), r.cluster.Store().Cluster()); err != nil && ctx.Err() == nil {
		r.env.Report("verification", "%v", err)
	}
	for _, s := range r.members() {
		if err := audit.Verified(soon, s.Shard()); err != nil && ctx.Err() == nil {
			r.env.Report("verification", "shard %d: %v", s.Number, err)
		}
	}
	return context.Cause(ctx)
}

// tool runs a command of the program that must succeed now.
func (r *round) tool(ctx context.Context, args ...string) error {
	out, code := r.cluster.Redoubt(ctx, args...)
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case code != 0:
		r.env.Report(args[0], "redoubt %s: exit %d: %s", strings.Join(args, " "), code, lastLine(out))
	}
	return nil
}

// checkRestart kills all nodes at once and starts them again: what they load from
// snapshot, segments and head must be what they held.
func (r *round) checkRestart(ctx context.Context) error {
	r.killAll()
	if err := r.heal(ctx, "after all nodes were killed"); err != nil {
		return err
	}
	return r.checkDigests(ctx)
}

func (r *round) killAll() {
	for _, s := range r.running() {
		for _, n := range s.Nodes {
			n.Proc.Kill()
		}
	}
}

func lastLine(s string) string {
	lines := strings.Split(strings.TrimSpace(s), "\n")
	return lines[len(lines)-1]
}
