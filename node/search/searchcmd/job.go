package searchcmd

import (
	"context"
	"errors"
	"time"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/node/search"
	"github.com/redoubtdb/redoubt/node/search/index"
)

// A search runs on a view of an index that is fixed under the lock. It first gets one slice of work in place.
// If that is not enough, the client waits as it would for a key, and a goroutine repeats the
// search on a new view without the lock. The wait owns that goroutine: when it ends, the search is canceled.
//
// Either way the reply waits for the last entry that was executed before the view, and the lease is checked
// after the search. In a transaction or a script, the whole search runs in place.

const (
	errSearchTimeout command.Error = "Timeout limit was reached"
	errIndexBuilding command.Error = "TRYAGAIN The index is being built, and a transaction or script cannot wait for that. FT.INFO shows the progress."
	errSearchSharded command.Error = "TRYAGAIN The cluster was resharded during the search."
)

// inPlaceSteps bounds the steps of building an index that a transaction or script does under the lock.
const inPlaceSteps = 50

// A searchTask is the part of an FT command that may take long. It writes its reply to j.out, or returns an error.
// It is run again after index.ErrLong and index.ErrChanged.
type searchTask func(j *job) error

// job is one run of a searchTask.
type job struct {
	*index.Runner
	out *resp.Writer

	env     *Env
	client  Client
	cmd     *command.Command
	args    [][]byte
	valkey  bool         // see command.Ctx.Valkey
	inPlace *command.Ctx // nil: it runs in the background
	seq     uint64       // that the reply waits for
	views   []*search.View
	keepAll bool // see index.View.KeepAll
}

// run runs a task for a client, with a timeout unless that is 0. It returns nil if the reply is written, and otherwise
// the client's wait.
func (ft *Commands) run(x *command.Ctx, c Client, timeout time.Duration, task searchTask) *Wait {
	env, began := &ft.env, time.Now()
	j := &job{Runner: index.Brief(), out: x.Out, env: env, client: c, cmd: x.Cmd, args: x.Args, valkey: x.Valkey, inPlace: x}
	if !c.CanWait() {
		ctx, cancel := searchContext(timeout)
		defer cancel()
		j.Runner = index.InPlace(ctx)
	}
	err := j.run(task)
	j.closeViews()
	if !errors.Is(err, index.ErrLong) {
		return nil
	}
	ctx, cancel := searchContext(timeout)
	w := c.Suspend(x, cancel)
	j = &job{Runner: env.Indexes.Background(ctx, env.Lock), out: w.Out, env: env, client: c, cmd: x.Cmd, args: w.Args, valkey: x.Valkey, seq: w.Seq}
	go func() {
		turn := largeTurn{ft: ft}
		defer turn.end() // after Finish, from which on the reply counts
		j.OnLarge(turn.await)
		if err := j.run(task); errors.Is(err, index.ErrChanged) {
			j.Close()
			j.Runner, j.keepAll = env.Indexes.Background(ctx, env.Lock), true
			j.OnLarge(turn.await)
			_ = j.run(task) // the error is the reply
		}
		j.Close()
		turn.awaitFinish(ctx)
		env.Lock.Lock()
		defer env.Lock.Unlock()
		j.closeViews()
		w.Finish(j.seq, time.Since(began))
	}()
	return w
}

// largeSearches is how many searches may load many documents at a time. They share the processors anyway, so more
// would finish no sooner, and each holds its documents and its reply outside the clients' budget.
const largeSearches = 4

// largeTurn is one search's place among those.
type largeTurn struct {
	ft        *Commands
	held      bool
	finishing bool
}

// await waits for a place, and then until the clients' budget has room for a reply.
func (t *largeTurn) await(ctx context.Context) error {
	if t.held {
		return nil
	}
	select {
	case t.ft.large <- struct{}{}:
		t.held = true
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	return t.ft.env.AwaitMemory(ctx)
}

// awaitFinish waits until the clients' budget has room again. The searches that run together have all found room
// when they began, and their replies would overflow it together. The reply exists, so it is sent also if ctx ends.
func (t *largeTurn) awaitFinish(ctx context.Context) {
	if !t.held {
		return
	}
	select {
	case t.ft.finishing <- struct{}{}:
		t.finishing = true
		_ = t.ft.env.AwaitMemory(ctx)
	case <-ctx.Done():
	}
}

func (t *largeTurn) end() {
	if t.finishing {
		<-t.ft.finishing
	}
	if t.held {
		<-t.ft.large
	}
}

func searchContext(timeout time.Duration) (context.Context, context.CancelFunc) {
	if timeout == 0 {
		return context.WithCancel(context.Background())
	}
	return context.WithTimeoutCause(context.Background(), timeout, errSearchTimeout)
}

// run writes the task's reply or its error, but nothing for an error after which it is run again.
func (j *job) run(task searchTask) error {
	before, over := len(j.out.B), j.out.Over
	err := task(j)
	if j.Err() != nil {
		err = j.Err()
	}
	if errors.Is(err, context.DeadlineExceeded) {
		err = errSearchTimeout
	}
	if err != nil {
		j.out.Truncate(before)
		if j.out.Over = over; !errors.Is(err, index.ErrLong) && !errors.Is(err, index.ErrChanged) {
			j.out.Error(errorText(err, j.args, j.valkey))
		}
	}
	return err
}

func (j *job) closeViews() {
	for _, v := range j.views {
		j.env.Indexes.Close(v)
	}
}

// open fixes a view of an index, once that is built. allow selects the keys that the client may see; nil: all.
func (j *job) open(name string) (v *search.View, allow func(key string) bool, _ error) {
	env := j.env
	step := func() (work int) {
		seq, err := env.ReadPoint(j.cmd, j.args)
		if err != nil {
			j.Fail(err)
			return 0
		}
		j.seq = seq
		if v, err = env.Indexes.Open(name, j.now()); v == nil {
			if j.Fail(err); env.Indexes.AwaitsOutcome(name) {
				j.awaitOutcome()
			}
			return index.WorkSlice + 1
		}
		if j.views = append(j.views, v); j.keepAll {
			v.KeepAll()
		}
		ownership := env.Keyspace().Ownership()
		allow = search.Both(j.client.KeyFilter(j.cmd, j.args, command.KeyAccess, v.Schema().Prefixes), visibleKeys(ownership))
		j.Fail(checkUnsharded(ownership))
		return 0
	}
	for steps := 1; j.Locked(step) && v == nil; steps++ {
		if j.inPlace != nil && steps == inPlaceSteps {
			j.Fail(errIndexBuilding)
		}
	}
	return v, allow, j.Err()
}

// awaitOutcome lets the primary decide about an index. A transaction or script cannot wait, so it logs the
// decision itself if it has written, as after FT.CREATE.
func (j *job) awaitOutcome() {
	if j.inPlace == nil {
		j.Idle()
	} else if j.env.InWritingUnit() {
		j.env.Builds.decide(j.inPlace)
	}
}

// now is the time by which keys have expired. The lock is held.
func (j *job) now() int64 {
	if x := j.inPlace; x != nil {
		return x.Now - x.ExpiryLag
	}
	now := j.env.Now().UnixMilli()
	return now - j.client.ExpiryLag(now)
}

// visibleKeys returns a filter that leaves out the keys of hidden slots, or nil if there are none.
func visibleKeys(ownership *migration.State) func(key string) bool {
	if ownership == nil || ownership.Hidden().Empty() {
		return nil
	}
	hidden := ownership.Hidden()
	return func(key string) bool { return !hidden.Has(slot.Of([]byte(key))) }
}

// checkUnsharded refuses a search of this shard alone if slots have left since it began; see Commands.SpansShards.
func checkUnsharded(ownership *migration.State) error {
	if ownership != nil && ownership.Owned() != slot.All() {
		return errSearchSharded
	}
	return nil
}
