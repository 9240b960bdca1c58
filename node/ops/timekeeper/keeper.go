package timekeeper

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/sys/cadence"
	"github.com/redoubtdb/redoubt/internal/sys/wallclock"
)

const (
	// lookEvery is how often the keeper checks whether a vote or a handover is due. That takes no request.
	lookEvery = time.Second
	// askTimeout bounds the wait for the bucket, and then the wait for the other nodes.
	askTimeout = 2 * time.Second
	// patience is how long a step waits for any witness before it is believed.
	patience = time.Minute
	// The interval between votes with the same verdict doubles, up to recheckWrong while the wall clock is known to be
	// wrong, and otherwise up to recheckDoubtful.
	recheckWrong    = time.Minute
	recheckDoubtful = time.Hour
)

// Env is what a Keeper needs of its node.
type Env struct {
	Clock  *Clock
	Logger *slog.Logger
	// BucketTime makes one request, and returns the time in its response, truncated to seconds; zero if there is none.
	BucketTime func(context.Context) time.Time
	// HandOver requests a planned failover. It reports false if the node does not lead, or has to stay the primary.
	HandOver func(ctx context.Context, to string) bool

	// These must not wait.
	Primary func() bool
	Changed func() // the result of Describe has changed
}

// Keeper takes the votes on a Clock, and acts on them. Its exported methods are safe for concurrent use.
type Keeper struct {
	env      Env
	votes    *wallclock.Clock
	exchange exchange

	// These belong to Start, and then to its goroutine.
	last      ballot
	voted     time.Time
	peers     int           // how many were registered at that vote
	interval  time.Duration // until the next vote, if there is a reason for one
	handovers handovers
}

// New calls no function of env.
func New(env Env) *Keeper {
	return &Keeper{
		env: env, interval: lookEvery, votes: wallclock.New(env.Clock.read, patience),
		exchange: exchange{clock: env.Clock, changed: env.Changed, heard: make(chan struct{}, 1)},
	}
}

// Saw takes the registrations of the shard's other nodes, in a stable order.
func (k *Keeper) Saw(peers []etcdfence.NodeInfo) { k.exchange.saw(peers) }

// Describe is the clock's part of the node's registration.
func (k *Keeper) Describe() etcdfence.NodeClock {
	own, _, _ := k.exchange.state()
	return own
}

// Believed reports whether the wall clock has been checked since its last step, and was not outvoted.
func (k *Keeper) Believed() bool { return k.votes.Verdict().Believed() }

// Start takes the first vote, which must precede the node's first term. It continues in a goroutine, which stop ends.
func (k *Keeper) Start(ctx context.Context) (stop func()) {
	k.vote(ctx)
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() {
		for cadence.Sleep(ctx, lookEvery) == nil {
			if k.voteDue(time.Now()) {
				k.vote(ctx)
			}
			k.considerHandover(ctx)
		}
	})
	return func() { cancel(); running.Wait() }
}

func (k *Keeper) voteDue(now time.Time) bool {
	verdict, waited := k.votes.Verdict(), now.Sub(k.voted)
	switch _, peers, suspect := k.exchange.state(); {
	case verdict == wallclock.Unchecked, verdict != k.last.verdict, verdict != wallclock.Confirmed && len(peers) > k.peers:
		return true
	case verdict.Outvoted(), k.env.Clock.corrected(now):
		return waited >= min(k.interval, recheckWrong)
	default:
		return (suspect || verdict != wallclock.Confirmed) && waited >= k.interval
	}
}

func (k *Keeper) vote(ctx context.Context) {
	clock, x := k.env.Clock, &k.exchange
	setting, stepped := clock.setting(time.Now()), k.votes.Verdict() == wallclock.Unchecked
	_, peers, _ := x.state()
	var b ballot
	b.verdict, b.skew = k.votes.Check(func() []wallclock.Reading {
		b.readings = k.readWitnesses(ctx)
		return b.readings
	})
	if ctx.Err() != nil || b.verdict == wallclock.Unchecked || (clock.setting(time.Now())-setting).Abs() > wallclock.MinStep {
		k.last = ballot{verdict: wallclock.Unchecked}
		return
	}
	was := clock.correction(setting)
	is := b.correction(was, k.env.Primary())
	if is != was || is == 0 {
		clock.used.Store(int64(setting + is))
	}
	k.interval = min(2*k.interval, recheckDoubtful)
	if stepped || b.verdict != k.last.verdict || is != was {
		k.interval = lookEvery
		k.log(b, was, is)
	}
	k.last, k.voted, k.peers = b, time.Now(), len(peers)
	x.update(func() {
		if x.suspect, x.own.Skew, x.own.OutvotedBy = false, 0, ""; b.verdict.Outvoted() {
			x.own.Skew = b.skew.By.Round(time.Second)
			nodes := slices.DeleteFunc(slices.Clone(b.skew.Witnesses), func(w string) bool { return w == wallclock.Bucket || w == wallclock.BeforeStep })
			x.own.OutvotedBy = strings.Join(nodes, " ")
		}
	})
}

func (k *Keeper) readWitnesses(ctx context.Context) []wallclock.Reading {
	request, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	asked := time.Now()
	said := k.env.BucketTime(request)
	if said.IsZero() {
		return k.exchange.ask(ctx)
	}
	bucket := wallclock.Reading{Name: wallclock.Bucket, Offset: k.env.Clock.offsetOf(said, time.Second, asked)}
	if bucket.Agrees() {
		return []wallclock.Reading{bucket}
	}
	return append(k.exchange.ask(ctx), bucket) // the first witness gives the skew, and a node is more exact
}

// log reports a new verdict, with the corrections before and after it.
func (k *Keeper) log(b ballot, was, is time.Duration) {
	var names []string
	for _, w := range b.skew.Witnesses {
		names = append(names, cmp.Or(w, "the bucket"))
	}
	evidence := []any{"skew", b.skew.By.Round(time.Second), "witnesses", strings.Join(names, ", "), "correction", is.Round(time.Second)}
	switch log := k.env.Logger; {
	case b.verdict.Outvoted():
		log.Error("this machine's clock is wrong; check its time synchronization", evidence...)
	case b.verdict == wallclock.Disputed:
		log.Warn("this machine's clock differs from its only witness, and is used anyway", evidence...)
	case is != 0:
		log.Warn("ignoring a step of this machine's clock, which no witness shows", "step", -is.Round(time.Second))
	case was != 0:
		log.Warn("following a step of this machine's clock", "step", -was.Round(time.Second), "verdict", b.verdict)
	case k.last.verdict.Outvoted():
		log.Info("this machine's clock is no longer outvoted", "verdict", b.verdict)
	}
}

func (k *Keeper) considerHandover(ctx context.Context) {
	_, peers, _ := k.exchange.state()
	if to := k.last.successor(peers); to != "" && k.handovers.allows(time.Now()) && k.env.HandOver(ctx, to) {
		k.handovers = handovers{k.handovers[1], time.Now()}
	}
}
