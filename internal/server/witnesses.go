package server

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/internal/base/wallclock"
	"github.com/redoubtdb/redoubt/internal/cadence"
	"github.com/redoubtdb/redoubt/internal/server/founding"
	"github.com/redoubtdb/redoubt/internal/server/home"
	"github.com/redoubtdb/redoubt/internal/server/peer"
	"github.com/redoubtdb/redoubt/internal/server/timing"
)

const (
	// A clock is compared every voteEvery while it is confirmed, otherwise every revoteEvery, and at once after a step.
	voteEvery   = time.Minute
	revoteEvery = 10 * time.Second
	// stepPatience is how long a step waits for a witness, before it is believed.
	stepPatience = 30 * time.Second
)

// witnesses compares a process's wall clock with those of the other servers and the bucket. It needs neither etcd nor
// a valid certificate, because a wrong clock takes both away.
type witnesses struct {
	clock       *wallclock.Clock
	state       func() home.State
	peers       peer.Client
	bucket      bucketWitness
	bucketClock *bucketClock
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
	w := witnesses{wallclock.New(nil, stepPatience), state, peer.NewClient(dir), bucketWitness{bucket, dir, first.Shared}, new(bucketClock)}
	w.vote(ctx)
	ctx, cancel := context.WithCancel(ctx)
	var watching sync.WaitGroup
	watching.Go(func() {
		defer bucket.Close()
		w.watch(ctx, slog.New(slog.DiscardHandler)) // the server reports the same clock
	})
	return w.clock, func() { cancel(); watching.Wait() }, nil
}

// watch votes whenever that is due, until ctx ends.
func (w witnesses) watch(ctx context.Context, log *slog.Logger) {
	for voted, wrong := time.Now(), false; ctx.Err() == nil; _ = cadence.Sleep(ctx, timing.Tick/2) {
		if v, age := w.clock.Verdict(), time.Since(voted); v == wallclock.Unchecked || age > voteEvery || v != wallclock.Confirmed && age > revoteEvery {
			w.vote(ctx)
			voted = time.Now()
		}
		switch v, skew := w.clock.Status(); {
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

func (w witnesses) vote(ctx context.Context) (wallclock.Verdict, wallclock.Skew) {
	return w.clock.Check(func() []wallclock.Reading { return w.read(ctx) })
}

// read returns the clocks that answer.
func (w witnesses) read(ctx context.Context) (all []wallclock.Reading) {
	var mu sync.Mutex
	add := func(name string, o wallclock.Offset) {
		mu.Lock()
		defer mu.Unlock()
		all = append(all, wallclock.Reading{Name: name, Offset: o})
	}
	var asking sync.WaitGroup
	state := w.state()
	for _, m := range state.View.Machines {
		if m.ID == state.Self.ID {
			continue
		}
		asking.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, timing.EtcdTimeout)
			defer cancel()
			if o, err := w.peers.Clock(ctx, m); err == nil {
				add(m.Name, o)
			}
		})
	}
	// An old reading can confirm a clock, but cannot tell a wrong step from a suspension.
	if fresh, o := w.bucketClock.refresh(ctx, w.bucket), w.bucketClock.offset(); o != nil && (fresh || o.Agrees()) {
		add(wallclock.Bucket, *o)
	}
	asking.Wait()
	slices.SortFunc(all, func(a, b wallclock.Reading) int { return cmp.Compare(a.Name, b.Name) })
	return all
}
