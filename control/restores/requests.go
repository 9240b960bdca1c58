package restores

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"time"

	"github.com/redoubtdb/redoubt/control/restorejob"
	"github.com/redoubtdb/redoubt/control/restorewire"
	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/text/moment"
	"github.com/redoubtdb/redoubt/jobs/restore"
)

const (
	// askWithin is how long a request waits for the primary's record of a restore.
	askWithin = 5 * time.Second
	// maxPlanners bounds the plans that a control plane makes at once, because each takes memory and disk space. With
	// two, one long plan does not delay an urgent one.
	maxPlanners = 2
)

// ErrNoPrimary is the error when the primary does not respond in time.
var ErrNoPrimary = errors.New("a primary of the cluster is not responding")

// Check returns restore.ErrRequest for a request that is invalid for any cluster.
func Check(in wire.RestoreRequest) error {
	if in.Resume {
		if !reflect.DeepEqual(in, wire.RestoreRequest{Resume: true}) {
			return fmt.Errorf("%w: resume cannot be combined with other fields", restore.ErrRequest)
		}
		return nil
	}
	request, err := restorewire.DecodeRequest(in, time.Now().UTC())
	if err != nil {
		return err
	}
	return request.Check()
}

// Plan makes the plan of a request that passes Check. It changes nothing. Errors: those of restorejob.Run.
func (s *Service) Plan(ctx context.Context, c Cluster, by string, in wire.RestoreRequest, progress restore.Progress) (none wire.RestorePlan, _ error) {
	request, err := restorewire.DecodeRequest(in, time.Now().UTC())
	if err != nil {
		return none, err
	}
	done, err := s.awaitPlanner(ctx, progress)
	if err != nil {
		return none, err
	}
	defer done()

	var outcome restorejob.Outcome
	if in.Resume {
		outcome, err = s.planResumption(ctx, c, by, progress)
	} else {
		outcome, err = s.runJob(ctx, c, restorejob.Job{Actor: by, Request: &request}, progress)
	}
	if err != nil {
		return none, err
	}
	return restorewire.EncodePlan(outcome.Summary), nil
}

// awaitPlanner waits until fewer than maxPlanners plans are being made. The caller calls done after its own.
func (s *Service) awaitPlanner(ctx context.Context, progress restore.Progress) (done func(), _ error) {
	s.planning.Do(func() { s.planners = make(chan struct{}, maxPlanners) })
	tick := time.NewTicker(pollEvery)
	defer tick.Stop()
	for {
		select {
		case s.planners <- struct{}{}:
			return func() { <-s.planners }, nil
		case <-tick.C:
			progress("waiting for the plans of other restores", 0, 0)
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}

// planResumption plans the cluster's unfinished restore, or else an unfinished job that the cluster has not heard of.
func (s *Service) planResumption(ctx context.Context, c Cluster, by string, progress restore.Progress) (none restorejob.Outcome, _ error) {
	outcome, err := s.runJob(ctx, c, restorejob.Job{Actor: by}, progress)
	if !errors.Is(err, restore.ErrNone) {
		return outcome, err
	}
	j, err := s.changeJob(ctx, c, func(*job) error { return nil })
	if err != nil {
		return none, err
	}
	if j.Begun || j.State != wire.RestoreRunning && j.State != wire.RestoreStopped {
		return none, restore.ErrNone
	}
	basis, err := s.decodeBasis(ctx, c, j)
	if err != nil {
		return none, err
	}
	return s.runJob(ctx, c, restorejob.Job{Actor: by, Basis: &basis}, progress)
}

// decodeBasis returns the basis from which a job's plan is made.
func (s *Service) decodeBasis(ctx context.Context, c Cluster, j *job) (restore.Basis, error) {
	b, err := s.basisOf(ctx, c, j)
	if err != nil {
		return restore.Basis{}, err
	}
	return restorewire.DecodeBasis(b)
}

// Start asks the leader to apply a plan, or to resume it. Errors: restore.ErrRequest, restore.ErrUnfinished.
func (s *Service) Start(ctx context.Context, c Cluster, by string, b wire.RestoreBasis) (*wire.Restore, error) {
	if b.ID == "" || b.Checksum == "" || b.Request.Resume {
		return nil, fmt.Errorf("%w: basis must be that of a plan, unchanged", restore.ErrRequest)
	}
	if err := Check(b.Request); err != nil {
		return nil, err
	}
	stored, err := s.hidePatterns(ctx, c, b)
	if err != nil {
		return nil, err
	}
	var started bool
	j, err := s.changeJob(ctx, c, func(j *job) error {
		was := j.State
		err := j.start(c, by, stored)
		started = j.State != was
		return err
	})
	if err != nil {
		return nil, err
	}
	if started {
		s.note(ctx, c, wire.Normal, "LiveRestoreRequested", "%s requested restore %s, to %s", by, b.ID, moment.Format(b.Time))
	}
	return s.withNames(ctx, c, j, j.Restore), nil
}

// Get returns a cluster's latest restore. While the primary does not respond, that is the latest one that used the API.
// Errors: store.ErrNotFound, ErrNoPrimary.
func (s *Service) Get(ctx context.Context, c Cluster, by string) (*wire.Restore, error) {
	j, err := s.changeJob(ctx, c, func(*job) error { return nil })
	if err != nil {
		return nil, err
	}
	stored, err := s.ask(ctx, c, by, (*restore.Restorer).Status)
	switch r := latest(j, stored); {
	case r != nil:
		return s.withNames(ctx, c, j, *r), nil
	case err != nil:
		return nil, err
	}
	return nil, fmt.Errorf("restore of cluster %s: %w", c.Name, store.ErrNotFound)
}

// Cancel ends a cluster's unfinished restore; the keys that it has written stay. The leader cancels one that it is
// running. Errors: restore.ErrNone, ErrNoPrimary.
func (s *Service) Cancel(ctx context.Context, c Cluster, by string) (*wire.Restore, error) {
	j, err := s.changeJob(ctx, c, func(j *job) error {
		if j.State == wire.RestoreRunning {
			j.State = wire.RestoreCanceling
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	canceled := &j.Restore
	if !j.State.Active() {
		if canceled, err = s.cancelStopped(ctx, c, by); err != nil {
			return nil, err
		}
	}
	s.note(ctx, c, wire.Normal, "LiveRestoreCancelRequested", "%s canceled restore %s", by, canceled.Basis.ID)
	return s.withNames(ctx, c, j, *canceled), nil
}

// cancelStopped cancels a restore that no control plane is running. The cluster may never have heard of it.
func (s *Service) cancelStopped(ctx context.Context, c Cluster, by string) (*wire.Restore, error) {
	stored, err := s.ask(ctx, c, by, (*restore.Restorer).Cancel)
	if err != nil && !errors.Is(err, restore.ErrNone) {
		return nil, err
	}
	var changed bool
	j, err := s.changeJob(ctx, c, func(j *job) error {
		if changed = j.State == wire.RestoreStopped && (stored != nil || !j.Begun); changed {
			j.State, j.Problem, j.OutOfMemory = wire.RestoreCanceled, "", false
		}
		return nil
	})
	switch {
	case err != nil:
		return nil, err
	case stored != nil:
		return stored, nil
	case !changed:
		return nil, restore.ErrNone
	}
	return &j.Restore, nil
}

// ask runs a method of the restorer that only involves the primary.
func (s *Service) ask(ctx context.Context, c Cluster, by string, method func(*restore.Restorer, context.Context) (*restore.Status, error)) (stored *wire.Restore, _ error) {
	ctx, cancel := context.WithTimeoutCause(ctx, askWithin, ErrNoPrimary)
	defer cancel()
	err := s.withRestorer(ctx, c, by, func(r *restore.Restorer) error {
		status, err := method(r, ctx)
		if err == nil && status != nil {
			stored = new(restorewire.EncodeStatus(*status))
		}
		return err
	})
	if err != nil && ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	return stored, err
}
