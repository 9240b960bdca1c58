package node

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/base/backoff"
	"github.com/redoubtdb/redoubt/internal/telemetry/insight"
	"github.com/redoubtdb/redoubt/node/internal/engine"
	"github.com/redoubtdb/redoubt/node/internal/stats"
	"github.com/redoubtdb/redoubt/wal"
)

const (
	// interestLasts is how long after a question for keys the node goes on working for the next one.
	interestLasts = 15 * time.Second
	// hotSteps is over how many samples' time the use of keys is told.
	hotSteps = 5
	// searchShare: the search for large keys has the engine for one part in so many of the time.
	searchShare = 50
	// searchEvery is the time between the end of a search and the next.
	searchEvery = 10 * time.Second
	// slowLogWithin is how long a report waits for the engine.
	slowLogWithin = 300 * time.Millisecond
)

var errNoObserver = errors.New("node: unknown observer key")

// insights are what the node keeps for observers. Samples are always taken, so that who comes to look
// after something has happened sees it. Keys are looked at only while somebody asks for them.
type insights struct {
	mu                      sync.Mutex
	observers               []etcdfence.NodeInfo
	commits                 stats.Timings
	terms                   []insight.Term
	samples                 []insight.Sample
	sampled                 time.Time
	hot                     []insight.HotKey
	large                   insight.Search // the last that has ended, or else the first
	countUntil, searchUntil time.Time
}

// locked runs fn under the lock.
func (i *insights) locked(fn func()) {
	i.mu.Lock()
	defer i.mu.Unlock()
	fn()
}

// observes tells whether a key of the channel is an observer's.
func (i *insights) observes(key string) bool {
	i.mu.Lock()
	defer i.mu.Unlock()
	return slices.ContainsFunc(i.observers, func(o etcdfence.NodeInfo) bool { return o.Key == key })
}

// led notes that a term begins.
func (i *insights) led(epoch int64) {
	i.locked(func() {
		i.terms = append(i.terms[max(0, len(i.terms)+1-insight.Top):], insight.Term{Epoch: epoch, Began: time.Now().UTC()})
	})
}

// appended hears of each commit.
func (n *Node) appended(s wal.AppendStats) {
	n.metrics.appended(s)
	n.insights.locked(func() { n.insights.commits.Add(s.Latency) })
}

// report answers whoever has a key of the channel, if that is an observer.
func (n *Node) report(key string, q insight.Question) (insight.Report, error) {
	i := &n.insights
	if !i.observes(key) {
		return insight.Report{}, errNoObserver
	}
	r := insight.Report{Applied: n.describe().Applied, MaxMemory: n.settings.Engine.Memory.Load(), HeadLimit: n.cfg.HeadLimit}
	if o, away := n.store.Outage(); away {
		r.Troubles = append(r.Troubles, "object storage does not answer: "+o.Reason())
	}
	if missing := n.ofTerm((*leadership).missingEntries); missing > 0 {
		r.Troubles = append(r.Troubles, fmt.Sprintf("object storage has lost %.0f entries of the log: `redoubt status` says how to save the data", missing))
	}
	if q.Slots {
		r.Slots = n.reportSlots()
	}
	if q.Keys {
		r.Keys = n.engine.SlowCommands(slowLogWithin)
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	r.Terms, r.Samples = slices.Clone(i.terms), insight.After(i.samples, q.Since)
	r.Busy = !i.sampled.IsZero() && time.Since(i.sampled) > 3*insight.Step
	if r.Keys != nil {
		r.Keys.Hot, i.countUntil = i.hot, time.Now().Add(interestLasts)
		if q.Search {
			r.Keys.Large, i.searchUntil = new(i.large), i.countUntil
		}
	}
	return r, nil
}

// keepInsights works for observers until ctx ends.
func (n *Node) keepInsights(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return n.takeSamples(ctx) })
	g.Go(func() error { return n.searchLargeKeys(ctx) })
	g.Go(func() error {
		return n.shard.WatchObservers(ctx, func(all []etcdfence.NodeInfo) { n.insights.locked(func() { n.insights.observers = all }) })
	})
	return g.Wait()
}

// reading is the node's counters at a moment.
type reading struct {
	*engine.Tally
	at      time.Time
	in, out uint64
	commits stats.Timings
}

func (n *Node) readCounters() *reading {
	r := &reading{Tally: n.engine.Tally(), at: time.Now(), in: n.server.Stats.NetInput.Load(), out: n.server.Stats.NetOutput.Load()}
	n.insights.locked(func() { r.commits = n.insights.commits })
	return r
}

// takeSamples takes them when the other nodes do, by the wall clock, so that they can be added up.
func (n *Node) takeSamples(ctx context.Context) error {
	i, last := &n.insights, n.readCounters()
	var used []*insight.Uses
	for {
		if err := backoff.Sleep(ctx, time.Until(time.Now().Round(insight.Step).Add(insight.Step))); err != nil {
			return err
		}
		now := n.readCounters()
		var next *insight.Uses
		i.locked(func() {
			if now.at.Before(i.countUntil) {
				next = &insight.Uses{}
			}
		})
		if u := n.engine.CountUses(next); u != nil {
			u.Lasted = now.at.Sub(last.at)
			used = append(used[max(0, len(used)+1-hotSteps):], u)
		} else {
			used = nil
		}
		s, hot := n.sampleBetween(last, now), insight.Hottest(used)
		i.locked(func() { i.samples, i.sampled, i.hot = insight.Append(i.samples, s), now.at, hot })
		last = now
	}
}

func (n *Node) sampleBetween(a, b *reading) insight.Sample {
	perSecond := func(from, to uint64) float64 {
		return math.Round(10*float64(to-min(from, to))/b.at.Sub(a.at).Seconds()) / 10
	}
	s := insight.Sample{
		Time: b.at.Round(insight.Step).UnixMilli(), DataBytes: b.DataBytes, Keys: b.Keys, Clients: n.server.Clients(),
		Commands: perSecond(a.Commands, b.Commands), Errors: perSecond(a.Errors, b.Errors), BytesIn: perSecond(a.in, b.in), BytesOut: perSecond(a.out, b.out),
		Hits: new(perSecond(a.Hits, b.Hits)), Misses: new(perSecond(a.Misses, b.Misses)),
		Evicted: new(perSecond(a.Evicted, b.Evicted)), Expired: new(perSecond(a.Expired, b.Expired)),
	}
	rates := map[string]float64{}
	for name, calls := range b.Calls {
		rates[name] = perSecond(a.Calls[name], calls)
	}
	s.ByCommand = insight.Busiest(rates)
	s.CommandP50, s.CommandP99 = b.Took.Since(&a.Took)
	s.CommitP50, s.CommitP99 = b.commits.Since(&a.commits)
	if p := n.leading.Load(); p != nil {
		s.Primary, s.HeadBytes = true, p.term.HeadBytes()
	} else {
		s.Lag, _ = n.lag()
	}
	return s
}

// searchLargeKeys passes over the keys again and again while somebody is interested.
func (n *Node) searchLargeKeys(ctx context.Context) error {
	i := &n.insights
	var s engine.Search
	for {
		var wanted bool
		i.locked(func() {
			if wanted = time.Now().Before(i.searchUntil); !wanted {
				s = engine.Search{} // what it has found would be stale by the next question
			}
			if !wanted || i.large.Ended.IsZero() || !s.Ended.IsZero() {
				i.large = s.Search
			}
		})
		rest := time.Second
		switch {
		case !s.Ended.IsZero():
			s, rest = engine.Search{}, searchEvery
		case wanted:
			// A step that seems to call for more than a second's rest was one in which the process stood still.
			rest = min(rest, max(time.Millisecond, (searchShare-1)*n.engine.Advance(&s)))
		}
		if err := backoff.Sleep(ctx, rest); err != nil {
			return err
		}
	}
}
