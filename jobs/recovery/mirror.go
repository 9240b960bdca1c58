package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/redoubtdb/redoubt/region/mirror"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
)

// StagedNote qualifies a dry run on a mirror that needs mirror.Complete.
const StagedNote = "the mirror's last copy is not in place yet; a recovery completes it first, and may find more than a dry run"

// RecoverMirror is Cluster.Recover for a bucket that may be a mirror. If it is one, the copier is fenced first, and the
// users and parameters are restored. Either way, it takes nothing over until a rehearsal has succeeded. Error: also ErrAlive.
func RecoverMirror(ctx context.Context, c Cluster, selected clusterlog.Selection, o Options) (*Result, error) {
	cat, err := mirror.Recoverable(ctx, c.Cluster)
	if err != nil {
		return nil, err
	}
	if cat == nil && !o.DryRun {
		if err := c.checkStopped(ctx, selected, o); err != nil {
			return nil, err
		}
	}
	if cat != nil && cat.Staged != nil && o.DryRun {
		r, err := c.Recover(ctx, selected, o)
		if err != nil {
			return nil, fmt.Errorf("%w (%s)", err, StagedNote)
		}
		r.Notes = append(r.Notes, StagedNote)
		return r, nil
	}
	if cat == nil || o.DryRun {
		return c.Recover(ctx, selected, o)
	}
	if err := c.Repo.CheckKeys(ctx, cat.Topology.Members()[0]); err != nil {
		return nil, err
	}
	if err := mirror.Complete(ctx, c.Store); err != nil {
		return nil, err
	}
	if _, err := c.Rehearse(ctx, selected, o); err != nil && !errors.Is(err, ErrKnown) {
		return nil, err
	}
	if err := mirror.TakeOver(ctx, c.Cluster); err != nil {
		return nil, err
	}
	r, err := c.Recover(ctx, selected, o)
	if err == nil {
		r.Notes = append(r.Notes, "the mirror is stopped for good, and the users and parameters that it has copied are restored")
	} else if !errors.Is(err, ErrKnown) { // which an interrupted run leaves
		return nil, err
	}
	return r, cmp.Or(mirror.Adopt(ctx, c.Store), err)
}
