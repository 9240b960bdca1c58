package engine

import (
	"context"
	"errors"
	"time"

	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/node/command"
	"github.com/redoubtdb/redoubt/node/internal/search"
	"github.com/redoubtdb/redoubt/node/internal/search/index"
	"github.com/redoubtdb/redoubt/node/resp"
)

// A search runs on a view of an index that is fixed under the lock. It first gets one slice of work in place.
// If that is not enough, the client waits as it would for a key (blocked.go), and a goroutine repeats the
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
type searchTask func(j *searchJob) error

// searchJob is one run of a searchTask.
type searchJob struct {
	*index.Runner
	out *resp.Writer

	s       *Session
	cmd     *command.Command
	args    [][]byte
	inPlace *command.Ctx // nil: it runs in the background
	seq     uint64       // that the reply waits for
	views   []*search.View
	keepAll bool // see index.View.KeepAll
}

// runSearch runs a task for the client of x, with a timeout unless that is 0.
func (e *Engine) runSearch(x *command.Ctx, timeout time.Duration, task searchTask) {
	s, began := SessionOf(x), time.Now()
	j := &searchJob{Runner: index.Brief(), out: x.Out, s: s, cmd: x.Cmd, args: x.Args, inPlace: x}
	if e.depth > 0 || s.client == nil {
		ctx, cancel := searchContext(timeout)
		defer cancel()
		j.Runner = index.InPlace(ctx)
	}
	err := j.run(task)
	j.closeViews()
	if !errors.Is(err, index.ErrLong) {
		return
	}
	ctx, cancel := searchContext(timeout)
	s.Block(command.Wait{Args: x.Args})
	b := s.blocked
	waiting, stop := context.WithCancel(context.Background()) // ctx also ends at the timeout, before there is a reply
	b.cancel, b.searched = func() { cancel(); stop() }, waiting.Done()
	out := &resp.Writer{Proto: x.Out.Proto, Limit: e.Limits.reply()}
	j = &searchJob{Runner: e.indexes.Background(ctx, e), out: out, s: s, cmd: x.Cmd, args: b.wait.Args, seq: e.dependsOn(x.Cmd, x.Args)}
	go func() {
		if err := j.run(task); errors.Is(err, index.ErrChanged) {
			j.Close()
			j.Runner, j.keepAll = e.indexes.Background(ctx, e), true
			_ = j.run(task) // the error is the reply
		}
		j.Close()
		e.finishSearch(j, b, began)
	}()
}

func searchContext(timeout time.Duration) (context.Context, context.CancelFunc) {
	if timeout == 0 {
		return context.WithCancel(context.Background())
	}
	return context.WithTimeoutCause(context.Background(), timeout, errSearchTimeout)
}

// run writes the task's reply or its error, but nothing for an error after which it is run again.
func (j *searchJob) run(task searchTask) error {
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
			j.out.Error(err.Error())
		}
	}
	return err
}

// finishSearch gives a client the reply of its background search, if it still waits.
func (e *Engine) finishSearch(j *searchJob, b *blockedClient, began time.Time) {
	e.Lock()
	defer e.lock.Unlock()
	j.closeViews()
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.over {
		return
	}
	e.stats.Took(e.stats.Count(j.cmd, j.out.B), j.cmd, j.args, time.Since(began), time.Now().UnixMilli(), j.s.peer.Addr, j.s.name)
	e.resolve(b, &Answer{out: j.out, Seq: j.seq})
}

func (j *searchJob) closeViews() {
	for _, v := range j.views {
		j.s.e.indexes.Close(v)
	}
}

// open fixes a view of an index, once that is built. allow selects the keys that the client may see; nil: all.
func (j *searchJob) open(name string) (v *search.View, allow func(key string) bool, _ error) {
	e := j.s.e
	step := func() (work int) {
		if e.term != nil && e.term.tainted { // the data has changes that will never be committed
			j.Fail(errLoading)
			return 0
		}
		var err error
		j.seq = e.dependsOn(j.cmd, j.args)
		if v, err = e.indexes.Open(name, j.now()); v == nil {
			if j.Fail(err); e.indexes.AwaitsOutcome(name) {
				j.awaitOutcome()
			}
			return index.WorkSlice + 1
		}
		if j.views = append(j.views, v); j.keepAll {
			v.KeepAll()
		}
		allow = search.Both(j.s.keyFilter(j.cmd, j.args, command.KeyAccess, v.Schema().Prefixes), e.visibleKeys())
		j.Fail(e.checkUnsharded())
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
func (j *searchJob) awaitOutcome() {
	if e := j.s.e; j.inPlace == nil {
		j.Idle()
	} else if e.depth > 0 && !e.Unwritten() && e.admission.granted() {
		indexBuilds{e}.decide(j.inPlace)
	}
}

// now is the time by which keys have expired. The lock is held.
func (j *searchJob) now() int64 {
	if x := j.inPlace; x != nil {
		return x.Now - x.ExpiryLag
	}
	now := time.Now().UnixMilli()
	return now - j.s.expiryLag(now)
}

// keyFilter returns the keys with some prefixes that the client's user may use in a request, or nil for all.
func (s *Session) keyFilter(cmd *command.Command, args [][]byte, flags command.KeyFlags, prefixes []string) func(key string) bool {
	if u := s.user(); !u.Unrestricted() {
		return u.KeyFilter(s.e.Users.Request(cmd, args), flags, prefixes)
	}
	return nil
}

// visibleKeys returns a filter that leaves out the keys of hidden slots, or nil if there are none.
func (e *Engine) visibleKeys() func(key string) bool {
	ownership := e.ks.Ownership()
	if ownership == nil || ownership.Hidden().Empty() {
		return nil
	}
	hidden := ownership.Hidden()
	return func(key string) bool { return !hidden.Has(slot.Of([]byte(key))) }
}

// checkUnsharded refuses a search of this shard alone if slots have left since it began; see Session.spansShards.
func (e *Engine) checkUnsharded() error {
	if ownership := e.ks.Ownership(); ownership != nil && ownership.Owned() != slot.All() {
		return errSearchSharded
	}
	return nil
}
