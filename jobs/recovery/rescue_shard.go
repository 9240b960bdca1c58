package recovery

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/etcd/etcderr"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/snapshot/rescue"
)

const (
	// AnswerWithin is how long nodes have to answer. They notice the loss of etcd within about 8 s.
	AnswerWithin = 20 * time.Second
	// evictWithin replaces that for nodes that have a primary, which check their owner every 30 s.
	evictWithin = 45 * time.Second
	answerPoll  = 500 * time.Millisecond
)

// Rescued is the outcome of a Rescue for one shard.
type Rescued struct {
	Shard int `json:"shard"`
	// Entries is how many log entries this run has taken from the nodes' memory.
	Entries int `json:"entries_from_nodes"`
	// FromDisks is how many more it has taken from etcd disks.
	FromDisks int      `json:"entries_from_disks,omitempty"`
	Answered  []string `json:"answered"`
	Loss      Loss     `json:"loss"`
	Why       string   `json:"why,omitempty"` // unless there is NoLoss
}

// shardRescue is the dialogue with one shard's nodes.
type shardRescue struct {
	*Watch
	folder rescue.Folder

	request  *rescue.Request
	lapsed   atomic.Bool // the request has not been in force throughout
	deadline time.Time
	stored   uint64 // the end of the log in object storage, with the entries to add
	reports  []rescue.Report
	known    uint64 // the last entry that a node has seen committed
	result   Rescued

	unsavedMemory bool // see differingMemory
	led           bool // a primary in the restored etcd keeps the nodes from answering
	heads         []diskHead
	unconfirmed   []rescue.Entry
}

// ask stores a request, or continues with that of an interrupted run, whose answers are still final.
func (s *shardRescue) ask(ctx context.Context) error {
	pending, err := s.folder.Request(ctx)
	if err != nil {
		return err
	}
	var generation uint64
	if s.Owner != nil {
		generation = s.Owner.Generation
	}
	// After a change of the owner, other nodes may have served, unless that owner has not created the shard yet.
	resumed := s.Fault == Interrupted || s.Fault == EtcdLost && owner(s.cluster.Repo, s.fence, s.Shard, "").Check(ctx) == nil
	err = rescue.ErrLapsed
	if pending != nil && (resumed || pending.Generation == generation) {
		s.request = pending
		err = s.renew(ctx)
	}
	if errors.Is(err, rescue.ErrLapsed) {
		s.request, err = s.folder.Ask(ctx, s.Owner)
	}
	s.deadline = time.Now().Add(AnswerWithin)
	return err
}

// renew leaves the request of a shard that only awaits its release as it is.
func (s *shardRescue) renew(ctx context.Context) error {
	if s.Fault == Interrupted {
		return nil
	}
	return s.folder.Renew(ctx, s.request)
}

// hold renews a request until ctx ends. After an outage, Renew itself finds out whether it is too late.
func (s *shardRescue) hold(ctx context.Context) {
	for backoff.Sleep(ctx, rescue.RenewEvery) == nil {
		if errors.Is(s.folder.Renew(ctx, s.request), rescue.ErrLapsed) {
			s.lapsed.Store(true)
			return
		}
	}
}

func (s *shardRescue) answers() []rescue.Report {
	return slices.DeleteFunc(slices.Clone(s.reports), func(r rescue.Report) bool { return r.Answers != s.request.ID })
}

// await reads the reports until all nodes have answered or their time is over.
func (s *shardRescue) await(ctx context.Context) error {
	l, err := s.cluster.storedLog(ctx, s.Shard)
	if err != nil {
		return err
	}
	for {
		over := s.Fault == Interrupted || time.Now().After(s.deadline)
		s.reports, err = s.folder.Reports(ctx)
		if _, unsaved := differingMemory(s.answers()); err != nil || over || !unsaved && doubt(s.answers(), l.end().Epoch) == "" {
			return err
		}
		if err := backoff.Sleep(ctx, answerPoll); err != nil {
			return err
		}
	}
}

// examine waits for the nodes, and decides the result. It returns the log with the witnesses' entries added, and how many
// of those are from disks. It changes nothing.
func (s *shardRescue) examine(ctx context.Context) (l storedLog, fromDisks int, err error) {
	if err := s.await(ctx); err != nil {
		return l, 0, err
	}
	if err := s.check(ctx, s.answers()); err != nil {
		return l, 0, err
	}
	if l, err = s.cluster.storedLog(ctx, s.Shard); err != nil {
		return l, 0, err
	}
	st, err := s.fence.State(ctx)
	if err != nil {
		return l, 0, err
	}
	if s.Fault == Interrupted { // judge the answers by the log that the earlier run has stored
		st.Sealed.EpochBase, s.reports = 0, s.answers()
	}
	s.led = s.led && st.Leader != nil
	reports := slices.Clone(s.reports)
	for _, h := range s.heads {
		reports = append(reports, h.report())
	}
	if reports, err = notInEtcd(ctx, s.fence, st, reports); err != nil {
		return l, 0, err
	}
	if reports = current(reports, l.end().Epoch, s.request); s.Fault != Interrupted {
		if fromDisks, err = l.extend(ctx, s.folder, reports, s.heads); err != nil {
			return l, 0, fmt.Errorf("read the entries that the nodes have saved: %w", err)
		}
	}
	err = s.decide(ctx, l, reports)
	s.decideMemory()
	return l, fromDisks, err
}

// save stores the result of examine.
func (s *shardRescue) save(ctx context.Context, l storedLog, fromDisks int) error {
	if err := l.seal(ctx); err != nil {
		return fmt.Errorf("store the entries that the nodes have saved: %w", err)
	}
	if n := len(l.added); n > 0 {
		s.sealed = l.added[n-1].Seq
		s.result.Entries += n - fromDisks
		s.result.FromDisks += fromDisks
	}
	return nil
}

// decide compares the log with all that nodes have seen committed. Nodes of earlier versions publish no reports, but
// they may have registered.
func (s *shardRescue) decide(ctx context.Context, l storedLog, reports []rescue.Report) error {
	nodes, nodesErr := s.fence.Peers(ctx)
	st, stateErr := s.fence.State(ctx)
	if err := errors.Join(nodesErr, stateErr); err != nil {
		return err
	}
	s.stored = l.end().Seq
	s.result = Rescued{Shard: s.Shard, Entries: s.result.Entries, FromDisks: s.result.FromDisks, Answered: []string{}, Loss: NoLoss}
	for _, a := range s.answers() {
		s.result.Answered, s.known = append(s.result.Answered, a.Node), max(s.known, a.Seq)
	}
	slices.Sort(s.result.Answered)
	s.result.Answered = slices.Compact(s.result.Answered)
	if why := doubt(s.answers(), l.end().Epoch); why != "" {
		s.result.Loss, s.result.Why = PossibleLoss, why
	}
	end := max(s.stored, st.Tail)
	for _, n := range nodes {
		if seq := max(n.Applied, n.Dropped); n.Shard == s.Shard && seq > end && !s.led {
			s.lose("%s has the log up to entry %d, but has not saved the entries after %d", n.ID, seq, end)
		}
	}
	for _, r := range reports {
		if lacks, err := l.lacks(ctx, r.Position()); err != nil {
			return err
		} else if lacks {
			s.lose("%s had the log up to entry %d, but the entries that it has saved do not continue the stored log, which ends with entry %d", r.Node, r.Seq, end)
		}
	}
	if len(l.added) > 0 && st.Tail > l.base.Seq {
		both := l.added[min(st.Tail-l.base.Seq, uint64(len(l.added)))-1]
		if err := s.fence.Holds(ctx, both.Position); errors.Is(err, etcdfence.ErrDiverged) {
			s.lose(twoHistories)
		} else if !errors.Is(err, etcdfence.ErrTrimmed) {
			return err
		}
	}
	return nil
}

const twoHistories = "the log has two histories, and the one that the restored etcd has continued is set aside"

func (s *shardRescue) lose(format string, args ...any) {
	s.result.Loss, s.result.Why = CertainLoss, fmt.Sprintf(format, args...)
}

// depose ends the term of a primary whose lease has survived a restore. An idle one would not notice the restore.
func (s *shardRescue) depose(ctx context.Context) error {
	s.led, s.deadline = false, time.Now().Add(AnswerWithin)
	st, err := s.fence.State(ctx)
	if err != nil || st.Leader == nil {
		return err
	}
	etcd, err := s.fence.Client(ctx)
	if err == nil {
		_, err = etcd.Revoke(ctx, clientv3.LeaseID(st.Leader.LeaseID))
	}
	if etcderr.LeaseGone(err) {
		return nil
	}
	return err
}

// evict changes the owner of a shard whose nodes are registered in a restored etcd. Nodes that have a primary do not
// look for requests otherwise.
func (s *shardRescue) evict(ctx context.Context) error {
	if there, err := inhabitants(ctx, s.fence, s.Shard); err != nil || len(there) == 0 {
		return err
	}
	s.deadline = time.Now().Add(evictWithin)
	_, err := owner(s.cluster.Repo, s.fence, s.Shard, byRecovery).Renew(ctx)
	return err
}
