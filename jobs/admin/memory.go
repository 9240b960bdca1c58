package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/internal/text/progress"
	"github.com/redoubtdb/redoubt/snapshot/verdict"
)

// MemoryStatus is the state of the comparison of a shard's memory with storage.
type MemoryStatus struct {
	Verified time.Time `json:"verified,omitzero"` // when all parties were last found equal
	Overdue  bool      `json:"overdue,omitempty"`
	Running  bool      `json:"running,omitempty"`
	// Outcome is that of the last round with a result. Difference and Do are set unless it is equal.
	Outcome    verdict.Outcome `json:"outcome,omitempty"`
	Difference string          `json:"difference,omitempty"`
	Do         string          `json:"do,omitempty"`
	// Void is why a later round gave no result.
	Void string `json:"void,omitempty"`
}

// MemoryStatus returns nil if none of the shard's nodes verifies its memory, as after a return to an earlier release.
func (s Shard) MemoryStatus(ctx context.Context, nodes []etcdfence.NodeInfo) (*MemoryStatus, error) {
	if !slices.ContainsFunc(nodes, func(n etcdfence.NodeInfo) bool { return n.Shard == s.Number && n.Checksum != 0 }) {
		return nil, nil
	}
	r, err := verdict.Read(ctx, s.Fence)
	m := &MemoryStatus{Verified: r.Verified, Overdue: r.Overdue(time.Now()), Running: r.Pass != nil, Void: r.Void}
	if r.Last != nil {
		m.Outcome = r.Last.Outcome
	}
	if r.Last.Differs() {
		m.Difference, m.Do = r.Last.Summary(), r.Last.Advice(s.cluster.Name, s.Number)
	}
	return m, err
}

const (
	// verifierPoll is how often VerifyMemory checks that a primary can serve its request, and verifierWait how long none may.
	verifierPoll = time.Second
	verifierWait = 15 * time.Second
)

var errOldPrimary = errors.New("the primary runs a version that does not verify memory; upgrade it, or fail over to an upgraded node")

// VerifyMemory has the shard compare its primary, its replicas and storage now, and returns the verdict.
// progress gets a line of text. If ctx ends first, the round continues.
func (s Shard) VerifyMemory(ctx context.Context, progress func(string)) (*verdict.Verdict, error) {
	if err := s.awaitVerifier(ctx); err != nil {
		return nil, err
	}
	asking, asked := context.WithTimeout(ctx, verifierWait)
	defer asked()
	request, err := s.Fence.RequestVerification(asking)
	if err != nil {
		return nil, err
	}
	ctx, stop := context.WithCancelCause(ctx)
	var result *verdict.Record
	var pace passPace
	watched := make(chan struct{})
	go func() {
		defer close(watched)
		stop(s.Fence.WatchVerification(ctx, func(v etcdfence.Verification) {
			switch r := verdict.Parse(v.Record); {
			case result != nil:
			case r.Served >= request:
				result = &r
				stop(nil)
			case v.Requested < request:
				stop(errors.New("the shard was deleted or recovered meanwhile"))
			case r.Pass != nil:
				progress(pace.describe(time.Now(), r.Pass, verdict.Reports(v)))
			}
		}))
	}()
	for err == nil && backoff.Sleep(ctx, verifierPoll) == nil {
		err = s.awaitVerifier(ctx)
	}
	stop(err)
	switch <-watched; {
	case result == nil:
		return nil, context.Cause(ctx)
	case result.Void != "" || result.Last == nil:
		return nil, fmt.Errorf("the comparison gave no result: %s", result.Void)
	}
	return result.Last, nil
}

// awaitVerifier waits briefly for a primary that runs rounds.
func (s Shard) awaitVerifier(ctx context.Context) error {
	ctx, cancel := context.WithTimeoutCause(ctx, verifierWait, fmt.Errorf("no primary was found within %v", verifierWait))
	defer cancel()
	for {
		st, err := s.State(ctx)
		if err != nil {
			return err
		}
		nodes, err := s.Fence.Peers(ctx)
		if err != nil {
			return err
		}
		if i := slices.IndexFunc(nodes, func(n etcdfence.NodeInfo) bool { return st.Leader != nil && n.ID == st.Leader.NodeID }); i >= 0 {
			if nodes[i].Checksum == 0 {
				return errOldPrimary
			}
			return nil
		}
		if err := backoff.Sleep(ctx, verifierPoll); err != nil {
			return err
		}
	}
}

// passPace estimates the time that a pass has left.
type passPace struct {
	memory, storage progress.Estimator
}

// describe words the progress of a pass. Storage is read after the memory of one node, and at a pace that is not known
// before, so each of the two has its own time left.
func (pace *passPace) describe(now time.Time, p *verdict.Pass, reports map[string]verdict.Report) string {
	text, slowest := fmt.Sprintf("at entry %d", p.Seq), 100
	if p.Number > 1 {
		text = fmt.Sprintf("narrowing down a difference (pass %d)", p.Number)
	}
	for _, id := range p.Nodes {
		if r := reports[id]; r.Stage != verdict.Done {
			slowest = min(slowest, r.Percent)
		}
	}
	text += fmt.Sprintf(", memory %v", pace.memory.Observe(now, progress.Share(slowest, 100)))

	r := reports[verdict.StorageParty]
	if r.Phase == "" {
		pace.storage = progress.Estimator{} // an earlier pass may have used it
		return text
	}
	return text + fmt.Sprintf(", storage (%s) %v", r.Phase, pace.storage.Observe(now, progress.Share(r.Percent, 100)))
}
