package discovery

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/relay"
)

const (
	// redialWithin is the longest pause between two attempts at a watch.
	redialWithin = 500 * time.Millisecond
	// resolveEvery is the pause between two lookups of a seed, while the seeds are needed.
	resolveEvery = time.Second
)

// Config is what a Finder needs.
type Config struct {
	Seeds  []string // host:port; a host may have several addresses
	Dialer Dialer
	Lookup func(ctx context.Context, host string) ([]string, error) // as net.Resolver.LookupHost
	Logger *slog.Logger
	// Sharded tracks all shards of a cluster in cluster mode.
	Sharded bool
}

// Finder tracks each shard's primary until Close. It owns a goroutine for each seed and each watch, and one for the detour.
type Finder struct {
	cfg     Config
	ctx     context.Context
	cancel  context.CancelFunc
	wg      sync.WaitGroup
	changes relay.Shard
	turn    atomic.Uint32 // of the shards, for ports that lead to any

	mu      sync.Mutex
	known   layout
	seeds   []*seed
	watches []*watch
	since   map[int]time.Time // when each shard's primary was last found or lost
	// unnoticed is for how long each shard's primary had been silent when it was lost.
	unnoticed map[int]time.Duration
	detour    detour
}

type seed struct {
	addresses []address // of the last lookup that succeeded
	problem   error
}

type watch struct {
	address
	stop    context.CancelFunc
	answer  *answer   // nil: the watch is not open
	heard   time.Time // when it received its last line; set when it ends
	problem error
}

// Start returns a Finder that knows no node yet.
func Start(cfg Config) *Finder {
	f := &Finder{cfg: cfg, since: map[int]time.Time{}, unnoticed: map[int]time.Duration{}}
	f.ctx, f.cancel = context.WithCancel(context.Background())
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, hostPort := range cfg.Seeds {
		s := new(seed)
		f.seeds = append(f.seeds, s)
		f.wg.Go(func() { f.resolve(s, hostPort) })
	}
	if !cfg.Sharded { // a cluster port leads to any node, which would redirect the client to an unreachable shard
		f.wg.Go(f.keepDetour)
	}
	return f
}

// Close ends the watches and waits.
func (f *Finder) Close() {
	f.cancel()
	f.wg.Wait()
}

func (f *Finder) layout() layout {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.known
}

// Epoch is the lowest among the shards' primaries, and so 0 while a shard has none that is known.
func (f *Finder) Epoch() int64 {
	l := f.layout()
	var epochs []int64
	for shard := range l.members {
		epochs = append(epochs, l.shards[shard].primary.Leads)
	}
	if len(epochs) == 0 {
		return 0
	}
	return slices.Min(epochs)
}

// Answering is the number of addresses at which a node of the cluster answers.
func (f *Finder) Answering() int { return f.layout().answering() }

// Shards returns the cluster's shards in order, and the highest number that it is known to have used.
func (f *Finder) Shards() (members []int, highest int) {
	l := f.layout()
	members = slices.Sorted(maps.Keys(l.members))
	return members, slices.Max(slices.Concat([]int{0}, members, slices.Collect(maps.Keys(l.removed))))
}

// AwaitOtherShards waits until Shards returns other members, or ctx ends.
func (f *Finder) AwaitOtherShards(ctx context.Context, members []int) {
	_ = f.changes.Until(ctx, func() bool { now, _ := f.Shards(); return !slices.Equal(now, members) })
}

// Primary waits for the primary that takes a new client of a shard's port, until ctx ends. shard may be AnyShard.
func (f *Finder) Primary(ctx context.Context, shard int) (relay.Target, error) {
	return f.await(ctx, func(l layout) (answer, error) { return l.forNewClient(shard, f.turn.Add(1)), nil })
}

// await waits until choose returns a primary or an error.
func (f *Finder) await(ctx context.Context, choose func(layout) (answer, error)) (relay.Target, error) {
	var p answer
	var final error
	if err := f.changes.Until(ctx, func() bool { p, final = choose(f.layout()); return p.Leads > 0 || final != nil }); err != nil {
		return relay.Target{}, f.noPrimary(err)
	}
	if final != nil {
		return relay.Target{}, final
	}
	return f.target(p), nil
}

// noPrimary explains a wait that has ended with err.
func (f *Finder) noPrimary(err error) error {
	return errors.Join(fmt.Errorf("no primary is known: %w", err), f.Healthy())
}

// target describes a primary to the relay.
func (f *Finder) target(p answer) relay.Target {
	shard, epoch := p.Cluster.Shard, p.Leads
	return relay.Target{
		Addr: p.remote, Key: p.key(), Epoch: epoch, Shard: shard,
		Over: func(ctx context.Context) error {
			return f.changes.Until(ctx, func() bool { return f.layout().shards[shard].primary.Leads != epoch })
		},
		Follow: func(ctx context.Context) (relay.Target, error) {
			return f.await(ctx, func(l layout) (answer, error) { return l.forSession(shard) })
		},
	}
}

// Healthy returns why no client can be served: no node answers, or all shards are cut off and there is no detour.
// It returns nil during a failover.
func (f *Finder) Healthy() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.known.answering() > 0 {
		cuts := f.cuts()
		if len(cuts) < len(f.known.members) || f.detour.open() {
			return nil
		}
		return errors.Join(cuts...)
	}
	problems := []error{errors.New("no node answers")}
	for _, s := range f.seeds {
		problems = append(problems, s.problem)
	}
	for _, w := range f.watches {
		if w.problem != nil {
			problems = append(problems, fmt.Errorf("%s: %w", w.dial, w.problem))
		}
	}
	return errors.Join(problems...)
}

// resolve keeps a seed's addresses current while they are needed.
func (f *Finder) resolve(s *seed, hostPort string) {
	host, port, _ := net.SplitHostPort(hostPort) // a malformed seed fails in the lookup
	for f.changes.Until(f.ctx, func() bool { return !f.layout().settled() }) == nil {
		ips, err := f.cfg.Lookup(f.ctx, host) // a limit here could end it before the resolver asks the next name server
		f.update(f.ctx, func() {
			if f.report(&s.problem, hostPort, err); err != nil {
				return
			}
			s.addresses = nil
			for _, ip := range ips[:min(len(ips), maxAddresses)] {
				s.addresses = append(s.addresses, address{dial: net.JoinHostPort(ip, port), name: host})
			}
		})
		if backoff.Sleep(f.ctx, resolveEvery) != nil {
			return
		}
	}
}

// keepOpen opens a watch again and again until ctx ends.
func (f *Finder) keepOpen(ctx context.Context, w *watch) {
	for pause := (backoff.Backoff{Most: redialWithin}); ctx.Err() == nil; _ = backoff.Sleep(ctx, pause.Next()) {
		var last View
		var heard time.Time
		err := f.open(ctx, w.address, func(a answer) {
			heard = time.Now()
			if pause.Reset(); a.Directory != nil && a.equal(last) { // an update takes time for each node of the cluster
				return
			}
			last = a.View
			f.update(ctx, func() { w.answer = &a })
		})
		f.update(ctx, func() {
			w.answer, w.heard = nil, heard
			f.report(&w.problem, w.dial, f.cfg.Dialer.explain(err))
		})
	}
}

func (f *Finder) open(ctx context.Context, a address, each func(answer)) error {
	dialing, cancel := context.WithTimeout(ctx, silence)
	defer cancel()
	nc, err := f.cfg.Dialer.dial(dialing, a)
	if err != nil {
		return err
	}
	defer nc.Close()
	defer context.AfterFunc(ctx, func() { nc.Close() })()
	return readViews(nc, f.cfg.Sharded, func(v View) { each(answer{View: v, from: a, remote: nc.RemoteAddr().String()}) })
}

// update runs change under the lock, unless ctx has ended, and acts on what follows from it.
func (f *Finder) update(ctx context.Context, change func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if ctx.Err() != nil {
		return
	}
	lastDetour := f.detour
	change()
	seeds := f.seedAddresses()
	var answers []answer
	for _, w := range f.watches {
		if w.answer != nil {
			answers = append(answers, *w.answer)
		}
	}
	before := f.known
	if f.cfg.Sharded {
		f.known = f.known.nextSharded(seeds, answers).nextSharded(seeds, answers) // again, with the directories of new shards
	} else {
		f.known = f.known.nextStandalone(seeds, answers)
	}
	f.detour = f.detour.given(f.known.shards[0])
	f.reportDetour(lastDetour)
	for shard, k := range f.known.shards {
		was, existed := before.shards[shard]
		if !existed || (was.primary.Leads > 0) != (k.primary.Leads > 0) {
			f.since[shard] = time.Now()
			f.unnoticed[shard] = f.silenceOf(was.primary.from)
		}
		if p, log := k.primary, f.cfg.Logger; p.Leads > 0 && p.Leads != was.primary.Leads {
			if f.cfg.Sharded {
				log = log.With("shard", shard)
			}
			log.Info("found the primary", "cluster", p.Cluster.Name, "node", p.from.dial, "epoch", p.Leads)
		}
	}
	for _, w := range f.watches {
		if w.answer != nil {
			f.report(&w.problem, w.dial, mismatch(f.known, *w.answer, f.cfg.Sharded))
		}
	}
	f.watchOnly(f.known.watched(seeds))
	f.changes.Wake()
}

// silenceOf returns for how long a node whose watch has just ended has sent nothing, or else 0. f.mu is held.
func (f *Finder) silenceOf(node address) time.Duration {
	for _, w := range f.watches {
		if w.address == node && w.answer == nil && !w.heard.IsZero() {
			return time.Since(w.heard)
		}
	}
	return 0
}

// seedAddresses returns the addresses of all seeds. f.mu is held.
func (f *Finder) seedAddresses() (all []address) {
	for _, s := range f.seeds {
		all = append(all, s.addresses...)
	}
	return all
}

// mismatch returns why a node's answer is ignored, if it is.
func mismatch(l layout, a answer, sharded bool) error {
	switch {
	case a.Cluster.ID == "":
		return errors.New("the node is starting")
	case sharded && a.Directory == nil:
		return errors.New("the node is not in cluster mode, which --shard-port needs")
	case !l.knows(a):
		return fmt.Errorf("the node belongs to another cluster (named %q) than the one that this relay serves (%q)", a.Cluster.Name, l.name)
	}
	return nil
}

// watchOnly starts and stops watches. f.mu is held.
func (f *Finder) watchOnly(wanted []address) {
	f.watches = slices.DeleteFunc(f.watches, func(w *watch) bool {
		if slices.Contains(wanted, w.address) {
			return false
		}
		w.stop()
		return true
	})
	for _, a := range wanted {
		if !slices.ContainsFunc(f.watches, func(w *watch) bool { return w.address == a }) {
			ctx, stop := context.WithCancel(f.ctx)
			w := &watch{address: a, stop: stop}
			f.watches = append(f.watches, w)
			f.wg.Go(func() { f.keepOpen(ctx, w) })
		}
	}
}

// report stores a problem, and logs it unless it repeats the last one. f.mu is held.
func (f *Finder) report(last *error, node string, err error) {
	if err != nil && (*last == nil || cause(*last) != cause(err)) {
		f.cfg.Logger.Warn("cannot use a node, retrying", "node", node, "err", err)
	}
	*last = err
}

// cause is the end of an error's text, without the port numbers that differ between attempts.
func cause(err error) string {
	text := err.Error()
	return text[strings.LastIndex(text, ": ")+1:]
}
