package restore

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
)

// Restorer restores keys of a cluster. It is safe for concurrent use, once its fields are set.
type Restorer struct {
	// TempDir is where plans keep their files; "" is the system's.
	TempDir string
	// Hold is how many bytes of values a plan may have on disk, and still keep those of the next shard. The other shards'
	// are rebuilt when Apply reaches them. So 0 is fastest for a plan that is only shown.
	Hold int64

	cluster   *clusterlog.Cluster
	shard     int
	primary   Primary
	batchKeys int
	stageFrom int
	budget    int64
}

const (
	defaultHold = 1 << 30
	// defaultBudget is the memory for the keys that are replayed at a time. That for sorting and for tables of keys
	// follows from it.
	defaultBudget = 64 << 20
)

// Open does no I/O. The cluster needs Etcd and Store, and Keys if its log is encrypted. shard counts only while
// the cluster is not sharded.
func Open(c *clusterlog.Cluster, shard int, p Primary) *Restorer {
	return &Restorer{Hold: defaultHold, cluster: c, shard: shard, primary: p, batchKeys: batchKeys, stageFrom: stageFrom, budget: defaultBudget}
}

// Plan makes the plan for a request. It changes nothing. The caller closes the plan.
//
// Errors: ErrRequest, ErrUnfinished, ErrNoFlush, ErrImporting, ErrDenied, snapshot.ErrOutOfReach,
// snapshot.ErrInconsistent.
func (r *Restorer) Plan(ctx context.Context, req Request, progress Progress) (*Plan, error) {
	if err := req.Check(); err != nil {
		return nil, err
	}
	progress = progress.orNone()
	req.Mode = cmp.Or(req.Mode, Missing)
	states, layout, err := r.askOwners(ctx, progress)
	if err != nil {
		return nil, err
	}
	if last := states.last().sum(); last != nil && last.State == Unfinished {
		return nil, fmt.Errorf("%w: user %s began it, and %d of its %d keys are done", ErrUnfinished, last.User, last.Done(), last.Steps)
	}
	b := Basis{ID: strings.ToLower(rand.Text()[:12]), Request: req}
	for _, st := range states {
		if st.now.After(b.Planned) {
			b.Planned = st.now
		}
	}
	c, notes, err := locator{r.cluster, layout, progress}.locate(ctx, &b, states)
	if err != nil {
		return nil, err
	}
	p, err := r.build(ctx, b, c, progress)
	if err == nil {
		p.Summary.Notes = append(notes, p.Summary.Notes...)
	}
	return p, err
}

var (
	errNoBasis   = fmt.Errorf("%w: this is not the basis of a plan", ErrRequest)
	errOtherPlan = fmt.Errorf("%w: the log no longer gives the same plan; make a new one", ErrRequest)
)

func (b Basis) check() error {
	switch {
	case b.ID == "", b.Units < 0, b.Seq > b.Position, b.Seq == b.Position && b.Units > 0,
		b.Sharded() != (len(b.Cut) > 0), b.Cut.problem() != "", b.Positions().problem() != "":
		return errNoBasis
	case !b.Sharded() && b.Position == 0:
		return fmt.Errorf("%w. If the cluster is sharded, upgrade the client and all control planes", errNoBasis)
	}
	return nil
}

// Replan makes the plan of a basis again. Errors: those of Plan.
func (r *Restorer) Replan(ctx context.Context, b Basis, progress Progress) (*Plan, error) {
	if err := b.Request.Check(); err != nil {
		return nil, err
	}
	if err := b.check(); err != nil {
		return nil, err
	}
	c, err := r.cutsOf(ctx, b, progress.orNone())
	if err != nil {
		return nil, err
	}
	if b.Sharded() && !slices.Equal(pointsOf(c.now), b.Positions()) {
		return nil, errNoBasis
	}
	p, err := r.build(ctx, b, c, progress.orNone())
	if err == nil && p.Summary.Basis.Checksum != b.Checksum {
		p.Close()
		return nil, errOtherPlan
	}
	return p, err
}

// Resume makes the plan of the unfinished restore again. Applying it continues that restore.
// Errors: ErrNone, and those of Plan.
func (r *Restorer) Resume(ctx context.Context, progress Progress) (*Plan, error) {
	last, err := r.status(ctx, progress.orNone())
	if err != nil {
		return nil, err
	}
	if last == nil || last.State != Unfinished {
		return nil, ErrNone
	}
	p, err := r.Replan(ctx, last.Basis, progress)
	if errors.Is(err, ErrRequest) || errors.Is(err, snapshot.ErrOutOfReach) {
		err = fmt.Errorf("the restore cannot be resumed, only cancelled: %w", err)
	}
	return p, err
}
