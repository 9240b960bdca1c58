package imports

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/jobs/importer"
	"github.com/redoubtdb/redoubt/relay/observer"
)

const (
	// lookEvery is how soon a request is heard of, reportEvery how old figures may be.
	lookEvery   = 200 * time.Millisecond
	reportEvery = time.Second
	// retryAfter is the pause after something that may pass.
	retryAfter = time.Second
)

// errSuperseded: something else was asked for meanwhile.
var errSuperseded = errors.New("superseded by another request")

// outcome changes a stored import.
type outcome func(*store.Import) *wire.Event

// attempt is one try at what an import's order asks for.
type attempt struct {
	*Runner
	asked    *store.Import // as it was when the attempt began
	nodes    *observer.Observer
	progress atomic.Pointer[importer.Progress]
	doSwitch chan struct{}
}

// work carries out a cluster's import until that, the cluster or ctx ends.
func (r *Runner) work(ctx context.Context, cluster string, revision int64) {
	nodes := observer.New(r.shard(cluster, 0))
	defer nodes.Close()
	for ctx.Err() == nil {
		i, err := r.change(ctx, cluster, func(*store.Import) (*wire.Event, error) { return nil, nil })
		switch {
		case gone(err) || err == nil && i.Phase == "":
			if err = r.Store.DropImport(ctx, r.Fence, cluster, revision); err == nil {
				return
			}
		case err != nil:
		case i.Phase.Ended():
			return
		default:
			err = (&attempt{Runner: r, asked: i, nodes: nodes, doSwitch: make(chan struct{})}).run(ctx)
		}
		if err != nil && !errors.Is(err, errSuperseded) {
			r.Logger.Debug("an import is stalled", "cluster", cluster, "err", err)
			_ = backoff.Sleep(ctx, retryAfter)
		}
	}
}

func gone(err error) bool {
	_, deleting := errors.AsType[*store.DeletingError](err)
	return deleting || errors.Is(err, store.ErrNotFound)
}

func (r *Runner) change(ctx context.Context, cluster string, change func(*store.Import) (*wire.Event, error)) (*store.Import, error) {
	ctx, cancel := context.WithTimeout(ctx, etcdWithin)
	defer cancel()
	return r.Store.ChangeImport(ctx, &r.Fence, cluster, change)
}

// note stores an outcome unless the attempt is superseded.
func (a *attempt) note(ctx context.Context, o outcome) (*store.Import, error) {
	i, err := a.change(ctx, a.asked.Cluster, func(i *store.Import) (*wire.Event, error) {
		if i.Order != a.asked.Order || !i.ClusterCreated.Equal(a.asked.ClusterCreated) {
			return nil, errSuperseded
		}
		i.Begun = i.Begun || a.progress.Load() != nil
		return o(i), nil
	})
	if gone(err) {
		err = errSuperseded
	}
	return i, err
}

func (a *attempt) run(ctx context.Context) error {
	working, stop := context.WithCancel(ctx)
	var watching sync.WaitGroup
	watching.Go(func() {
		defer stop()
		a.watch(working)
	})
	result, passing := a.carryOut(working)
	stop()
	watching.Wait()
	if passing != nil {
		result = func(i *store.Import) *wire.Event { return heldUp(i, apiWording.Message(passing), time.Now()) }
	}
	_, err := a.note(ctx, result)
	return errors.Join(passing, err)
}

// watch reports progress and passes a switch on, until ctx ends or the attempt is superseded.
func (a *attempt) watch(ctx context.Context) {
	beginSwitch := sync.OnceFunc(func() { close(a.doSwitch) })
	for backoff.Sleep(ctx, lookEvery) == nil {
		p := a.progress.Load()
		i, err := a.note(ctx, func(i *store.Import) *wire.Event {
			if p == nil || (i.Phase == phaseOf(*p) || i.InDoubt) && time.Since(i.Updated).Abs() < reportEvery {
				return nil
			}
			return progressed(i, *p, time.Now())
		})
		switch {
		case errors.Is(err, errSuperseded), errors.Is(err, store.ErrFenced), err == nil && i.Order != a.asked.Order:
			return
		case err == nil && p != nil && i.InDoubt:
			beginSwitch()
		}
	}
}

// carryOut returns what has come of the order, or an error that may pass.
func (a *attempt) carryOut(ctx context.Context) (outcome, error) {
	err := a.reach(ctx)
	switch never := !a.asked.Begun && errors.Is(err, errNotCreated); {
	case never && a.asked.Phase == wire.ImportCanceling:
		return nothingToDiscard, nil
	case never:
		return failure(err), nil
	case err != nil:
		return nil, err
	case a.asked.InDoubt:
		return a.settle(ctx)
	case a.asked.Phase == wire.ImportCanceling:
		return a.afterCancel(ctx, importer.End(ctx, a.target(), true))
	case a.asked.Phase == wire.ImportOpening:
		return afterForce(ctx, importer.End(ctx, a.target(), false))
	}
	return a.follow(ctx)
}

func failure(err error) outcome {
	return func(i *store.Import) *wire.Event { return failed(i, apiWording.Message(err)) }
}

// settle finds out what came of a switch whose end nobody stored.
func (a *attempt) settle(ctx context.Context) (outcome, error) {
	underWay, err := importer.TakeOver(ctx, a.target())
	return func(i *store.Import) *wire.Event {
		if i.InDoubt = false; underWay {
			return nil
		}
		return switched(i, "a switch opened the cluster, but its completion was not recorded: make sure that the sources accept no writes")
	}, err
}

// afterCancel returns the outcome of a cancellation, to which the cluster has answered err.
func (a *attempt) afterCancel(ctx context.Context, err error) (outcome, error) {
	switch {
	case err == nil:
		return discarded, nil
	case errors.Is(err, importer.ErrNoImport):
		return nothingToDiscard, nil
	case mayPass(ctx, err):
		return nil, err
	case !a.asked.Begun: // the cluster refuses imports, so it has none to drop
		return nothingToDiscard, nil
	}
	return failure(err), nil
}

// afterForce returns the outcome of a forced switch, to which the cluster has answered err.
func afterForce(ctx context.Context, err error) (outcome, error) {
	switch {
	case err == nil, errors.Is(err, importer.ErrNoImport):
		return func(i *store.Import) *wire.Event {
			return switched(i, "opened by force: the sources were neither paused nor compared")
		}, nil
	case mayPass(ctx, err):
		return nil, err
	}
	return func(i *store.Import) *wire.Event { return notSwitched(i, apiWording.Message(err)) }, nil
}

func mayPass(ctx context.Context, err error) bool {
	return ctx.Err() != nil || !importer.Permanent(err) || errors.Is(err, importer.ErrResharding)
}

func (a *attempt) follow(ctx context.Context) (outcome, error) {
	login, err := unwrap(ctx, a.Keys, a.asked.Cluster, a.asked.Login)
	if err != nil {
		return nil, err
	}
	sources, problems := servers(a.asked.Sources, login)
	if len(problems) > 0 {
		return failure(problems), nil
	}
	r, err := importer.Run(ctx, importer.Config{
		Sources: sources, Target: a.target(), SkipUnsupported: a.asked.SkipUnsupported, SkipUnsupportedIndexes: a.asked.SkipUnsupportedIndexes,
		Resume: a.asked.Begun, Switch: a.doSwitch, WritersStopped: a.asked.WritersStopped,
		TempDir: a.TempDir, Logger: a.Logger.With("cluster", a.asked.Cluster), Progress: func(p importer.Progress) { a.progress.Store(&p) },
	})
	switch {
	case err == nil:
		return func(i *store.Import) *wire.Event { return completed(i, r) }, nil
	case ctx.Err() != nil, errors.Is(err, importer.ErrResharding), errors.Is(err, importer.ErrInterrupted):
		return nil, err
	case errors.Is(err, importer.ErrSwitch):
		return func(i *store.Import) *wire.Event { return notSwitched(i, apiWording.Message(err)) }, nil
	case errors.Is(err, importer.ErrNoImport):
		return endedElsewhere, nil
	case errors.Is(err, importer.ErrNotEmpty):
		return failure(errors.New("the cluster has data, and an import never overwrites data: import into a new cluster")), nil
	case importer.Permanent(err), errors.Is(err, spec.ErrImportAddress):
		return failure(err), nil
	case !a.asked.Begun && a.progress.Load() == nil:
		return failure(err), nil // a source that has never answered is most likely misnamed
	}
	return nil, err
}
