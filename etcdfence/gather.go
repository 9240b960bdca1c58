package etcdfence

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdset"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdwatch"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
)

// optionalWait is how long a read of several etcd clusters waits for one that it can do without. It allows for a second
// attempt at another member.
const optionalWait = 2 * time.Second

// needs and needsAll say which etcd clusters a read cannot do without.
func needs(names ...string) func(string) bool {
	return func(name string) bool { return slices.Contains(names, name) }
}

func needsAll(string) bool { return true }

// gather runs read on several etcd clusters at once, and returns the results by name. It leaves out those that are not
// needed and do not answer in time.
func gather[T any](ctx context.Context, c *Cluster, names []string, needed func(string) bool, read func(context.Context, *conn) (T, error)) (map[string]T, error) {
	var mu sync.Mutex
	results := map[string]T{}
	g, required := errgroup.WithContext(ctx)
	optional, cancel := context.WithTimeout(required, optionalWait)
	defer cancel()
	for _, name := range names {
		g.Go(func() error {
			ctx := optional
			if needed(name) {
				ctx = required
			}
			result, err := read(ctx, c.connTo(name))
			switch {
			case err == nil:
				mu.Lock()
				defer mu.Unlock()
				results[name] = result
			case needed(name):
				return err
			default:
				c.log.Debug("an etcd cluster does not answer", "etcd", name, "err", err)
			}
			return nil
		})
	}
	return results, g.Wait()
}

// etcdsInUse shares one watch of the placement among all merged watches of a Cluster.
type etcdsInUse struct {
	turn chan struct{} // capacity 1; held by the merged watch that runs the watch

	mu      sync.Mutex
	placed  Placement
	names   []string      // nil: not read yet
	changed chan struct{} // closed and replaced with names
}

func (e *etcdsInUse) get() ([]string, <-chan struct{}) {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.names, e.changed
}

// learn keeps the shards that p lacks. Main has lost their placement, and they still run where they were.
func (e *etcdsInUse) learn(p Placement) {
	e.mu.Lock()
	defer e.mu.Unlock()
	maps.Copy(e.placed, p)
	if names := e.placed.Etcds(); !slices.Equal(names, e.names) {
		close(e.changed)
		e.names, e.changed = names, make(chan struct{})
	}
}

// followPlacement waits for its turn, and then keeps c.etcds current until ctx ends.
func (c *Cluster) followPlacement(ctx context.Context) error {
	select {
	case c.etcds.turn <- struct{}{}:
		defer func() { <-c.etcds.turn }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	for {
		err := c.watchShardFolder(ctx, c.folders.placement, func(values map[string]string) { c.etcds.learn(parsePlacement(values)) })
		if !denied(err) {
			return err
		}
		c.etcds.learn(nil) // a relay's role, until an upgraded control plane has extended it
		if err := backoff.Sleep(ctx, etcdwatch.DefaultAudit); err != nil {
			return err
		}
	}
}

// mergedWatch follows the same folder in each etcd that the cluster uses. An etcd that is unavailable keeps its last
// value. The first report waits for main and home, and briefly for the others.
type mergedWatch[T any] struct {
	c     *Cluster
	home  string
	watch func(ctx context.Context, to *conn, fn func(T)) error // fn may keep its argument
	fn    func([]T)                                             // ordered by etcd

	mu      sync.Mutex // held while fn runs
	names   []string
	values  map[string]T
	started bool // the first report has been made, or waits no longer for optional values
}

// run calls fn now and after each change, until ctx ends or main or home refuses the watch.
func (w *mergedWatch[T]) run(ctx context.Context) error {
	w.values = map[string]T{}
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return w.c.followPlacement(ctx) })
	running := map[string]context.CancelFunc{}
	var waited <-chan time.Time
	for ctx.Err() == nil {
		names, changed := w.c.etcds.get()
		if names != nil {
			if waited == nil {
				waited = time.After(optionalWait)
			}
			w.adjust(ctx, g, running, append(slices.Clone(names), w.home))
		}
		select {
		case <-changed:
		case <-waited:
			w.update(func() (changed bool) {
				changed, w.started = !w.started, true
				return changed
			})
		case <-ctx.Done():
		}
	}
	return g.Wait()
}

// adjust starts and stops watches so that exactly those of names run.
func (w *mergedWatch[T]) adjust(ctx context.Context, g *errgroup.Group, running map[string]context.CancelFunc, names []string) {
	w.update(func() (changed bool) {
		w.names = names
		for name, stop := range running {
			if !slices.Contains(names, name) {
				stop()
				delete(running, name)
				delete(w.values, name)
				changed = true
			}
		}
		return changed
	})
	for _, name := range names {
		if running[name] == nil {
			ctx, stop := context.WithCancel(ctx)
			running[name] = stop
			g.Go(func() error { return w.follow(ctx, name) })
		}
	}
}

func (w *mergedWatch[T]) needs(name string) bool { return name == etcdset.Main || name == w.home }

// follow watches one etcd. A fault of another shard's etcd must not stop this process, so it is only logged.
func (w *mergedWatch[T]) follow(ctx context.Context, name string) error {
	for b := (backoff.Backoff{Most: etcdwatch.DefaultAudit}); ; {
		err := w.watch(ctx, w.c.connTo(name), func(value T) {
			w.update(func() (changed bool) {
				if changed = ctx.Err() == nil; changed {
					w.values[name] = value
				}
				return changed
			})
		})
		if w.needs(name) {
			return err
		}
		if backoff.Sleep(ctx, b.Next()) != nil {
			return nil
		}
		w.c.log.Warn("cannot watch another shard's etcd cluster, retrying", "etcd", name, "err", err)
	}
}

// update makes a change, and reports it unless a value is still awaited.
func (w *mergedWatch[T]) update(change func() bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	awaited := func(name string) bool {
		_, known := w.values[name]
		return !known && (w.needs(name) || !w.started)
	}
	if !change() || slices.ContainsFunc(w.names, awaited) {
		return
	}
	w.started = true
	w.fn(byEtcd(w.values))
}

func byEtcd[T any](values map[string]T) (ordered []T) {
	for _, name := range slices.Sorted(maps.Keys(values)) {
		ordered = append(ordered, values[name])
	}
	return ordered
}

// watchMergedFolder is watchShardFolder for a folder in which each shard writes its key to its own etcd.
func (c *Cluster) watchMergedFolder(ctx context.Context, prefix string, fn func(map[string]string)) error {
	w := mergedWatch[map[string]string]{
		c: c, home: etcdset.Main, fn: func(parts []map[string]string) { fn(mergeFolders(parts)) },
		watch: func(ctx context.Context, to *conn, fn func(map[string]string)) error {
			return to.watchShardFolder(ctx, prefix, fn)
		},
	}
	return w.run(ctx)
}

func mergeFolders(parts []map[string]string) map[string]string {
	if len(parts) == 1 {
		return parts[0]
	}
	all := map[string]string{}
	for _, part := range parts {
		maps.Copy(all, part)
	}
	return all
}
