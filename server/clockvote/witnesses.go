package clockvote

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/internal/sys/cadence"
	"github.com/redoubtdb/redoubt/internal/sys/wallclock"
	"github.com/redoubtdb/redoubt/server/founding"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/peer"
	"github.com/redoubtdb/redoubt/server/roster"
	"github.com/redoubtdb/redoubt/server/timing"
)

const (
	// A clock is compared every voteEvery while it is confirmed, otherwise every revoteEvery, and at once after a step.
	voteEvery   = time.Minute
	revoteEvery = 10 * time.Second
	// StepPatience is how long a step waits for a witness, before it is believed.
	StepPatience = 30 * time.Second
)

// Witnesses compares a process's wall clock with those of the other servers and the bucket. It needs neither etcd nor
// a valid certificate, because a wrong clock takes both away.
type Witnesses struct {
	Clock       *wallclock.Clock
	State       func() home.State
	Peers       peer.Client
	Bucket      BucketWitness
	BucketClock *BucketClock
}

// WatchClock returns the clock for a child of the server in dir, after a first vote. It is checked until stop is called.
func WatchClock(ctx context.Context, dir home.Dir) (_ *wallclock.Clock, stop func(), _ error) {
	first, err := dir.Load()
	if err != nil {
		return nil, nil, err
	}
	bucket, err := founding.Open(ctx, dir.StoreConfig(first.Shared))
	if err != nil {
		return nil, nil, err
	}
	state := func() home.State {
		if saved, err := dir.Load(); err == nil {
			return saved
		}
		return first
	}
	w := Witnesses{wallclock.New(nil, StepPatience), state, peer.NewClient(dir), BucketWitness{bucket, dir, first.Shared}, new(BucketClock)}
	w.Vote(ctx)
	ctx, cancel := context.WithCancel(ctx)
	var watching sync.WaitGroup
	watching.Go(func() {
		defer bucket.Close()
		w.Watch(ctx, slog.New(slog.DiscardHandler)) // the server reports the same clock
	})
	return w.Clock, func() { cancel(); watching.Wait() }, nil
}

// Watch votes whenever that is due, until ctx ends.
func (w Witnesses) Watch(ctx context.Context, log *slog.Logger) {
	for voted, wrong := time.Now(), false; ctx.Err() == nil; _ = cadence.Sleep(ctx, timing.Tick/2) {
		if v, age := w.Clock.Verdict(), time.Since(voted); v == wallclock.Unchecked || age > voteEvery || v != wallclock.Confirmed && age > revoteEvery {
			w.Vote(ctx)
			voted = time.Now()
		}
		switch v, skew := w.Clock.Status(); {
		case v.Outvoted() && !wrong:
			wrong = true
			var names []string
			for _, name := range skew.Witnesses {
				names = append(names, cmp.Or(name, "bucket"))
			}
			log.Error("this machine's clock is wrong", v.String(), skew.By.Abs().Round(time.Second), "witnesses", names)
		case v.Believed() && wrong:
			wrong = false
			log.Info("this machine's clock is no longer outvoted", "verdict", v.String())
		}
	}
}

// Vote compares the clocks now.
func (w Witnesses) Vote(ctx context.Context) (wallclock.Verdict, wallclock.Skew) {
	return w.Clock.Check(func() []wallclock.Reading { return w.read(ctx) })
}

// read returns the clocks that answer.
func (w Witnesses) read(ctx context.Context) (all []wallclock.Reading) {
	var mu sync.Mutex
	add := func(name string, o wallclock.Offset) {
		mu.Lock()
		defer mu.Unlock()
		all = append(all, wallclock.Reading{Name: name, Offset: o})
	}
	var asking sync.WaitGroup
	state := w.State()
	for _, m := range state.View.Machines {
		if m.ID == state.Self.ID {
			continue
		}
		asking.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, timing.EtcdTimeout)
			defer cancel()
			if o, err := w.Peers.Clock(ctx, m); err == nil {
				add(m.Name, o)
			}
		})
	}
	// An old reading can confirm a clock, but cannot tell a wrong step from a suspension.
	if fresh, o := w.BucketClock.Refresh(ctx, w.Bucket), w.BucketClock.Offset(); o != nil && (fresh || o.Agrees()) {
		add(wallclock.Bucket, *o)
	}
	asking.Wait()
	slices.SortFunc(all, func(a, b wallclock.Reading) int { return cmp.Compare(a.Name, b.Name) })
	return all
}

// Advice is for a clock that is wrong.
const Advice = "Correct the clock, for example with `timedatectl set-ntp true`"

// CheckClockForIssuing refuses an operator's request for certificates while the clock is not believed.
func (w Witnesses) CheckClockForIssuing(ctx context.Context) error {
	if !w.Clock.Verdict().Believed() {
		w.Vote(ctx) // it may have just been corrected
	}
	if w.Clock.Verdict().Believed() {
		return nil
	}
	return roster.Refusef("server %s issues no certificates while its clock shows %s instead of %s. %s",
		w.State().Self.Name, time.Now().UTC().Format(time.RFC3339), w.Clock.Agreed().UTC().Format(time.RFC3339), Advice)
}
