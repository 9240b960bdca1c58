package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/snapshot/verdict"
)

const (
	repairPoll = 200 * time.Millisecond
	// electionTimeout bounds the wait for an election, after which the shard counts as having no primary.
	electionTimeout = 30 * time.Second
	// withdrawTimeout bounds the withdrawal of an interrupted request, which otherwise expires.
	withdrawTimeout = 2 * time.Second
)

// Quarantine says why a node is quarantined, and what to do. Both are empty if it is not.
func Quarantine(cluster string, n etcdfence.NodeInfo) (what, do string) {
	what = n.ID + " neither serves nor leads, because " + n.Repair.Quarantine
	switch {
	case n.Repair.Quarantine == "":
		return "", ""
	case n.Repair.Error != "":
		what, do = what+"; it "+n.Repair.Error, "Fix that error. "
	}
	if n.Repair.Halted {
		return what, do + "If there is a primary, do not restart it; if not, only --keep log is possible. Run " + verdict.RepairCommands(cluster, n.Shard) + "."
	}
	if at := n.Repair.ReloadAt; !at.IsZero() {
		return fmt.Sprintf("%s; that has happened %d times", what, n.Repair.Recurrences+1),
			"Test the machine's memory, or replace the machine. The node reloads at " + at.Format(time.RFC3339) + ", or when you restart it."
	}
	return what, do + "The node reloads automatically."
}

func quarantineText(cluster string, n etcdfence.NodeInfo) string {
	what, do := Quarantine(cluster, n)
	return strings.TrimPrefix(what+". "+do, ". ")
}

// RepairResult is the outcome of Repair.
type RepairResult struct {
	Shard   int  `json:"shard"`
	Changed bool `json:"changed"` // false if there was nothing to resolve
	// The next four are those of etcdfence.RepairRequest.
	Node     string `json:"node,omitempty"`
	Saved    string `json:"saved,omitempty"`
	Snapshot string `json:"snapshot,omitempty"`
	Skipped  int    `json:"entries_with_skipped_effects,omitempty"`
}

// repairState is what a repair is decided on.
type repairState struct {
	etcdfence.State
	nodes   []etcdfence.NodeInfo
	record  etcdfence.Repair
	verdict verdict.Record
}

func (st repairState) find(is func(etcdfence.NodeInfo) bool) *etcdfence.NodeInfo {
	if i := slices.IndexFunc(st.nodes, is); i >= 0 {
		return &st.nodes[i]
	}
	return nil
}

// halted returns a node that waits for a further repair, or nil.
func (st repairState) halted() *etcdfence.NodeInfo {
	return st.find(func(n etcdfence.NodeInfo) bool { return n.Repair.Halted && n.Repair.Generation >= st.record.Generation })
}

// electing reports that the shard has no primary, but a node with data that may become it. That node may have the only
// copy of acknowledged writes, so a repair must not fall back to the log before the election is over.
func (st repairState) electing() bool {
	return st.Leader == nil && st.find(func(n etcdfence.NodeInfo) bool {
		return n.Repair.Quarantine == "" && n.Role != etcdfence.RoleLoading
	}) != nil
}

// differs reports a difference other than that of replicas which reload by themselves.
func (st repairState) differs() bool {
	return st.verdict.Last.Differs() && st.verdict.Last.Outcome != verdict.ReplicaDiffers
}

// disputed reports whether the verdict is against the primary's present data, and no request has followed it.
func (st repairState) disputed() bool {
	return st.differs() && st.Leader != nil && st.verdict.Last.Time.After(st.record.Request.Time) &&
		st.find(func(n etcdfence.NodeInfo) bool { return n.ID == st.Leader.NodeID && n.Repair.Disputed }) != nil
}

// checkPrimary returns why the shard cannot be repaired through a primary.
func (st repairState) checkPrimary() error {
	if st.Leader == nil {
		return fmt.Errorf("%w; see `redoubt status`", etcdfence.ErrNoLeader)
	}
	if st.find(func(n etcdfence.NodeInfo) bool { return n.ID == st.Leader.NodeID && !n.Repair.Supported }) != nil {
		return fmt.Errorf("the primary %s runs a version without repairs; `redoubt snapshot create --from-node %s` publishes its data", st.Leader.NodeID, st.Leader.Address)
	}
	return nil
}

// plan returns the request that resolves the shard's difference, or nil if there is none.
func (st repairState) plan(keep etcdfence.RepairAction) (*etcdfence.RepairRequest, error) {
	request := &etcdfence.RepairRequest{Action: keep, Reason: "an operator has requested it"}
	halted, last, standby := st.halted(), st.verdict.Last, !st.Sealed.Mode.Writes()
	switch {
	case halted == nil && !st.differs():
		return nil, nil
	case standby && keep == etcdfence.KeepPrimary:
		return nil, errors.New("a standby has no version of its own: repair the primary region, and then use --keep log here")
	case st.electing() && keep == etcdfence.KeepPrimary:
		return nil, errors.New("the shard is still electing a primary: leave its nodes running, see `redoubt status`, and try again")
	case halted != nil && st.Leader == nil && keep == etcdfence.KeepPrimary:
		return nil, errors.New("the shard has no primary whose version could be kept: use --keep log")
	case halted != nil && st.Leader == nil:
		request.Node = halted.ID
		return request, nil
	}
	if err := st.checkPrimary(); err != nil {
		return nil, err
	}
	request.Node, request.Epoch = st.Leader.NodeID, st.Leader.Epoch
	if halted != nil {
		return request, nil
	}
	if keep == etcdfence.KeepLog && last.Outcome == verdict.StorageDiffers && !standby {
		return nil, errors.New("a replica has the primary's data, so a snapshot is wrong and the primary is not: use --keep primary")
	}
	former := slices.IndexFunc(last.Nodes, func(n verdict.Node) bool { return n.Differs && n.Led })
	if keep == etcdfence.KeepPrimary && last.Storage.Compared && former >= 0 && !slices.ContainsFunc(last.Nodes, func(n verdict.Node) bool { return n.Differs && n.ID == request.Node }) {
		return nil, fmt.Errorf("the node that differs, %[1]s, is no longer the primary: to keep its version, first run `redoubt failover --to %[1]s`; otherwise use --keep log", last.Nodes[former].ID)
	}
	return request, nil
}

// Repair resolves a difference between the primary and the log. keep is etcdfence.KeepPrimary or KeepLog. It verifies
// the shard afterwards, and first unless a difference is known. It joins a repair that is already running. The result is valid after an error too.
func (s Shard) Repair(ctx context.Context, keep etcdfence.RepairAction, progress func(string)) (RepairResult, error) {
	r, result := repairRun{s, progress}, RepairResult{Shard: s.Number}
	request, err := r.begin(ctx, keep)
	if request == nil || err != nil {
		return result, err
	}
	st, err := r.awaitRequest(ctx, *request)
	if err != nil {
		return result, err
	}
	done := st.record.Request
	result.Node, result.Saved, result.Snapshot, result.Skipped = done.Node, done.Saved, done.Snapshot, done.Skipped
	if done.Error != "" {
		return result, fmt.Errorf("the repair failed on %s: %s", done.Node, done.Error)
	}
	result.Changed = true
	return result, r.confirm(ctx)
}

// repairRun is one call of Repair.
type repairRun struct {
	Shard
	progress func(string)
}

// await polls the shard until done. It reads the nodes before the record, which is therefore at least as new.
func (r repairRun) await(ctx context.Context, what string, done func(repairState) bool) (st repairState, err error) {
	for {
		if st.State, err = r.State(ctx); err != nil {
			return st, err
		}
		if st.nodes, err = r.Fence.Peers(ctx); err != nil {
			return st, err
		}
		if st.record, err = r.Fence.Repair(ctx); err != nil {
			return st, err
		}
		if st.verdict, err = verdict.Read(ctx, r.Fence); err != nil || done(st) {
			return st, err
		}
		if n := st.find(func(n etcdfence.NodeInfo) bool { return n.Repair.Error != "" }); n != nil {
			r.progress(n.ID + " " + n.Repair.Error)
		} else {
			r.progress(what)
		}
		if err := backoff.Sleep(ctx, repairPoll); err != nil {
			return st, err
		}
	}
}

// begin returns the request to wait for, or nil if nothing differs.
func (r repairRun) begin(ctx context.Context, keep etcdfence.RepairAction) (*etcdfence.RepairRequest, error) {
	began := time.Now()
	if _, err := r.await(ctx, "waiting for a primary", func(st repairState) bool { return !st.electing() || time.Since(began) > electionTimeout }); err != nil {
		return nil, err
	}
	st, err := r.await(ctx, "waiting for an automatic repair", func(st repairState) bool {
		q := st.record.Request
		return !q.Running(st.nodes) || q.Action == etcdfence.KeepPrimary || q.Action == etcdfence.KeepLog
	})
	switch q := st.record.Request; {
	case err != nil:
		return nil, err
	case q.Running(st.nodes) && q.Action == keep:
		return &q, nil
	case q.Running(st.nodes):
		return nil, fmt.Errorf("%w (%s)", etcdfence.ErrRepairRunning, q.Action)
	case st.halted() == nil && !st.disputed():
		if st, err = r.verify(ctx); err != nil {
			return nil, err
		}
	}
	request, err := st.plan(keep)
	if request != nil {
		*request, err = r.Fence.RequestRepair(ctx, *request)
	}
	return request, err
}

// verifyTries bounds the rounds of one verification. A failover or a reload voids a round.
const verifyTries = 3

// verify waits for a new verdict, or for a node to halt.
func (r repairRun) verify(ctx context.Context) (repairState, error) {
	st, err := r.await(ctx, "waiting for a primary", func(st repairState) bool { return st.Leader != nil || len(st.nodes) == 0 || st.halted() != nil })
	if err != nil || st.halted() != nil {
		return st, err
	}
	for try := 1; ; try++ {
		_, failed := r.VerifyMemory(ctx, func(text string) { r.progress("verifying: " + text) })
		if st, err = r.await(ctx, "", func(repairState) bool { return true }); err != nil || st.halted() != nil {
			return st, err
		}
		if failed == nil || st.verdict.Void == "" || try == verifyTries {
			return st, failed
		}
	}
}

// awaitRequest waits for a request's outcome. If it gives up, it withdraws a request that no node has claimed.
func (r repairRun) awaitRequest(ctx context.Context, request etcdfence.RepairRequest) (repairState, error) {
	st, err := r.await(ctx, request.Node+" is saving the other version and repairing the shard", func(st repairState) bool {
		q := st.record.Request
		return q.ID != request.ID || !q.Waiting(time.Now()) && !q.Running(st.nodes)
	})
	if q := st.record.Request; err == nil && q.ID == request.ID && q.Done {
		return st, nil
	} else if err == nil {
		err = fmt.Errorf("%s has not reported the repair's outcome", request.Node)
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), withdrawTimeout)
	defer cancel()
	_, _ = r.Fence.UpdateRepair(ctx, func(record *etcdfence.Repair) error {
		if record.Request.ID == request.ID && record.Request.Claim == "" {
			record.Request = etcdfence.RepairRequest{}
		}
		return nil
	})
	return st, fmt.Errorf("%w; a repair that has begun continues, and you can run this command again", err)
}

// confirm waits until the nodes have reloaded, and verifies them.
func (r repairRun) confirm(ctx context.Context) error {
	st, err := r.await(ctx, "waiting for the nodes to reload", func(st repairState) bool {
		return st.halted() != nil || st.find(func(n etcdfence.NodeInfo) bool {
			return n.Repair.Supported && n.Repair.ReloadAt.IsZero() && (n.Role == etcdfence.RoleLoading || n.Repair.Quarantine != "" || n.Repair.Generation < st.record.Floor)
		}) == nil
	})
	if err == nil {
		st, err = r.verify(ctx)
	}
	switch {
	case err != nil:
		return fmt.Errorf("the repair is not confirmed: %w", err)
	case st.halted() != nil:
		return errors.New("after the repair, " + quarantineText(r.cluster.Name, *st.halted()))
	case st.differs():
		return errors.New(verdict.NameCluster("the data still differs after the repair; see `redoubt verify`", r.cluster.Name))
	}
	return nil
}
