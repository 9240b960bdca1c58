// Package insights collects what a node reports to observers, such as the console: samples of its counters, its
// recent terms, and its hot and large keys.
//
// Samples are always taken, so that they are available after an incident. Keys are examined only while an
// observer keeps asking for them.
package insights

import (
	"context"
	"errors"
	"math"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/internal/telemetry/insight"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/node/engine/stats"
)

const (
	// interestLasts is how long after a question for keys the node goes on working for the next one.
	interestLasts = 15 * time.Second
	// hotSteps is the number of samples over which the use of keys is counted.
	hotSteps = 5
	// searchShare: the search for large keys has the engine for one part in so many of the time.
	searchShare = 50
	// searchEvery is the time between the end of a search and the next.
	searchEvery = 10 * time.Second
	// engineWithin is how long a report waits for the engine.
	engineWithin = 300 * time.Millisecond
)

var errNoObserver = errors.New("node: unknown observer key")

// Engine is what a Collector reads of the engine. The Collector never holds its own lock during a call.
type Engine interface {
	Tally() *engine.Tally
	CountUses(next *insight.Uses) *insight.Uses
	Advance(*engine.Search) time.Duration
	SlowCommands(within time.Duration) *insight.Keys
}

// Env is what a Collector needs of its node.
type Env struct {
	Engine Engine
	// WatchObservers reports the registered observers until the context ends.
	WatchObservers func(context.Context, func([]etcdfence.NodeInfo)) error
	// Status returns the part of a report that describes the node's present state.
	Status func(insight.Question) insight.Report
	// Replication returns the size of the log head on a primary, and the lag in entries on a replica.
	Replication func() (primary bool, headBytes int64, lag uint64)
	Traffic     func() (in, out uint64) // bytes from and to clients
	Clients     func() int
	// Admission returns the verdicts on a new client and on a write, and counts the connections that have failed.
	Admission func(patience time.Duration) (admits, writes insight.Verdict, failures uint64)
}

// Collector keeps a node's recent history for observers. It is safe for concurrent use.
type Collector struct {
	env Env

	mu                      sync.Mutex
	observers               []etcdfence.NodeInfo
	commits                 stats.Timings
	terms                   []insight.Term
	samples                 []insight.Sample
	sampled                 time.Time
	indexes                 []insight.Index
	hot                     []insight.HotKey
	large                   insight.Search // the last that has ended, or else the first
	countUntil, searchUntil time.Time
	admission               admission
}

// New returns a Collector.
func New(env Env) *Collector { return &Collector{env: env} }

// locked runs fn under the lock.
func (c *Collector) locked(fn func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	fn()
}

// IsObserver reports whether a key of the channel is an observer's.
func (c *Collector) IsObserver(key string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.ContainsFunc(c.observers, func(o etcdfence.NodeInfo) bool { return o.Key == key })
}

// TermBegan records that the node has become the primary.
func (c *Collector) TermBegan(epoch int64) {
	c.locked(func() {
		c.terms = append(c.terms[max(0, len(c.terms)+1-insight.Top):], insight.Term{Epoch: epoch, Began: time.Now().UTC()})
	})
}

// Committed records the latency of a commit.
func (c *Collector) Committed(latency time.Duration) {
	c.locked(func() { c.commits.Add(latency) })
}

// Report answers a question. It fails unless the channel key is an observer's.
func (c *Collector) Report(key string, q insight.Question) (insight.Report, error) {
	if !c.IsObserver(key) {
		return insight.Report{}, errNoObserver
	}
	r := c.env.Status(q)
	if r.Vitals != nil {
		c.checkAdmission(r.Vitals)
	}
	if q.Keys {
		r.Keys = c.env.Engine.SlowCommands(engineWithin)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	r.Terms, r.Samples = slices.Clone(c.terms), insight.After(c.samples, q.Since)
	r.Busy = !c.sampled.IsZero() && time.Since(c.sampled) > 3*insight.Step
	if q.Indexes {
		r.Indexes = c.indexes
	}
	if r.Keys != nil {
		r.Keys.Hot, c.countUntil = c.hot, time.Now().Add(interestLasts)
		if q.Search {
			r.Keys.Large, c.searchUntil = new(c.large), c.countUntil
		}
	}
	return r, nil
}

// Run collects until ctx ends.
func (c *Collector) Run(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return c.takeSamples(ctx) })
	g.Go(func() error { return c.searchLargeKeys(ctx) })
	g.Go(func() error {
		return c.env.WatchObservers(ctx, func(all []etcdfence.NodeInfo) { c.locked(func() { c.observers = all }) })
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

func (c *Collector) readCounters() *reading {
	r := &reading{Tally: c.env.Engine.Tally(), at: time.Now()}
	r.in, r.out = c.env.Traffic()
	c.locked(func() { r.commits = c.commits })
	return r
}

// takeSamples takes samples when the other nodes do, by the wall clock, so that they can be added up.
func (c *Collector) takeSamples(ctx context.Context) error {
	last := c.readCounters()
	var used []*insight.Uses
	for {
		if err := backoff.Sleep(ctx, time.Until(time.Now().Round(insight.Step).Add(insight.Step))); err != nil {
			return err
		}
		now := c.readCounters()
		var next *insight.Uses
		c.locked(func() {
			if now.at.Before(c.countUntil) {
				next = &insight.Uses{}
			}
		})
		if u := c.env.Engine.CountUses(next); u != nil {
			u.Lasted = now.at.Sub(last.at)
			used = append(used[max(0, len(used)+1-hotSteps):], u)
		} else {
			used = nil
		}
		s, hot := c.sampleBetween(last, now), insight.Hottest(used)
		c.locked(func() {
			c.samples, c.sampled, c.hot, c.indexes = insight.Append(c.samples, s), now.at, hot, now.Indexes
		})
		last = now
		c.checkAdmission(new(insight.Vitals)) // for the durations in the next report
	}
}

func (c *Collector) sampleBetween(a, b *reading) insight.Sample {
	perSecond := func(from, to uint64) float64 {
		return math.Round(10*float64(to-min(from, to))/b.at.Sub(a.at).Seconds()) / 10
	}
	s := insight.Sample{
		Time: b.at.Round(insight.Step).UnixMilli(), DataBytes: b.DataBytes, Keys: b.Keys, Clients: c.env.Clients(),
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
	s.Primary, s.HeadBytes, s.Lag = c.env.Replication()
	return s
}

// searchLargeKeys passes over the keys again and again while an observer is interested.
func (c *Collector) searchLargeKeys(ctx context.Context) error {
	var s engine.Search
	for {
		var wanted bool
		c.locked(func() {
			if wanted = time.Now().Before(c.searchUntil); !wanted {
				s = engine.Search{} // what it has found would be stale by the next question
			}
			if !wanted || c.large.Ended.IsZero() || !s.Ended.IsZero() {
				c.large = s.Search
			}
		})
		rest := time.Second
		switch {
		case !s.Ended.IsZero():
			s, rest = engine.Search{}, searchEvery
		case wanted:
			// A step that seems to call for more than a second's rest was one in which the process stalled.
			rest = min(rest, max(time.Millisecond, (searchShare-1)*c.env.Engine.Advance(&s)))
		}
		if err := backoff.Sleep(ctx, rest); err != nil {
			return err
		}
	}
}
