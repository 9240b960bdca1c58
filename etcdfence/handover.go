package etcdfence

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/redoubtdb/redoubt/wal"
	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// ErrHandoverPending refuses a request with CausePlacement, because there is one with another cause.
var ErrHandoverPending = errors.New("etcdfence: another planned failover was requested")

// requestPrecedence is how long another request keeps one with CausePlacement out.
const requestPrecedence = time.Minute

// RequestHandover asks the leader of term h.Epoch, or the present one if that is zero,
// to give up the shard, to node h.To or to whoever is first. The request hangs on the
// leader's lease and ends with its term; it names the epoch, too, so that no later leader
// takes it for its own. ErrNoLeader when nobody leads or the term has ended; asking for
// the node that leads already does nothing, except with CausePin.
func (s *Shard) RequestHandover(ctx context.Context, h Handover) error {
	st, err := s.State(ctx)
	switch {
	case err != nil:
		return fmt.Errorf("request planned failover: %w", err)
	case st.Leader == nil:
		return fmt.Errorf("request planned failover: %w", ErrNoLeader)
	case h.Epoch != 0 && h.Epoch != st.Leader.Epoch:
		return fmt.Errorf("request planned failover: %w of epoch %d: that term has ended", ErrNoLeader, h.Epoch)
	case st.Leader.NodeID == h.To && h.Cause != CausePin:
		return nil
	}
	h.Epoch, h.Time = st.Leader.Epoch, time.Now().UTC()
	conditions := []clientv3.Cmp{clientv3.Compare(clientv3.CreateRevision(s.k.leader), "=", st.Leader.Epoch-st.Sealed.EpochBase)}
	if h.Cause == CausePlacement {
		unchanged, err := s.noOtherRequest(ctx, h)
		if err != nil {
			return fmt.Errorf("request planned failover: %w", err)
		}
		conditions = append(conditions, unchanged)
	}
	var resp *clientv3.TxnResponse
	err = s.retry(ctx, "request planned failover", func() (err error) {
		resp, err = s.do(ctx, "put", requestTimeout, clientv3.OpTxn(conditions,
			[]clientv3.Op{clientv3.OpPut(s.k.handover, mustJSON(h), clientv3.WithLease(clientv3.LeaseID(st.Leader.LeaseID)))}, nil))
		return err
	})
	if err != nil {
		return fmt.Errorf("request planned failover: %w", err)
	}
	if !resp.Succeeded && h.Cause == CausePlacement {
		return fmt.Errorf("request planned failover: %w, or the term has ended", ErrHandoverPending)
	}
	if !resp.Succeeded {
		return fmt.Errorf("request planned failover: %w: the term of epoch %d ended during the request", ErrNoLeader, h.Epoch)
	}
	return nil
}

// noOtherRequest checks that h may replace the standing request, and returns the condition that this is still so.
func (s *Shard) noOtherRequest(ctx context.Context, h Handover) (unchanged clientv3.Cmp, err error) {
	resp, err := s.read(ctx, clientv3.OpGet(s.k.handover))
	if err != nil {
		return unchanged, err
	}
	kv := kvOf(resp, 0)
	standing, err := parseHandover(kv)
	if err == nil && !mayReplace(standing, h) {
		err = ErrHandoverPending
	}
	return clientv3.Compare(clientv3.ModRevision(s.k.handover), "=", kv.GetModRevision()), err
}

// mayReplace reports whether h, which has CausePlacement, may overwrite the standing request; nil: there is none.
func mayReplace(standing *Handover, h Handover) bool {
	if standing == nil || standing.Epoch != h.Epoch || standing.Cause == CausePlacement {
		return true
	}
	return standing.Cause != CausePin && h.Time.Sub(standing.Time) > requestPrecedence
}

// WatchHandover calls fn for each request, the one that stands and those to
// come, until ctx ends. It survives etcd being away. A leader heeds only
// requests whose Epoch is its own term's.
func (s *Shard) WatchHandover(ctx context.Context, fn func(Handover)) error {
	return s.keepCurrent(ctx, &handoverView{s: s, fn: fn}, s.k.handover)
}

// handoverView is the view behind WatchHandover.
type handoverView struct {
	s    *Shard
	fn   func(Handover)
	told int64 // ModRevision of the last request told
}

func (v *handoverView) Sync(ctx context.Context) (int64, error) {
	resp, err := v.s.read(ctx, clientv3.OpGet(v.s.k.handover))
	if err != nil {
		return 0, fmt.Errorf("watch planned failover requests: %w", err)
	}
	return resp.Header.Revision, v.tell(kvOf(resp, 0))
}

func (v *handoverView) Apply(_ context.Context, events []*clientv3.Event, _ bool) error {
	for _, ev := range events {
		if ev.Type != clientv3.EventTypePut {
			continue
		}
		if err := v.tell(ev.Kv); err != nil {
			return err
		}
	}
	return nil
}

func (v *handoverView) tell(kv *mvccpb.KeyValue) error {
	h, err := parseHandover(kv)
	if err != nil || h == nil || kv.ModRevision <= v.told {
		return err
	}
	v.told = kv.ModRevision
	v.fn(*h)
	return nil
}

func parseHandover(kv *mvccpb.KeyValue) (*Handover, error) {
	if kv == nil {
		return nil, nil
	}
	h := &Handover{}
	if err := json.Unmarshal(kv.Value, h); err != nil {
		return nil, fmt.Errorf("%w: etcd key %s: %v", wal.ErrCorrupt, kv.Key, err)
	}
	return h, nil
}
