package fanout

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/relay/cluster"
)

// Peer is a node on the inter-node channel. The zero Peer is this node.
type Peer struct{ ID, Addr, Key string }

// Shard is the data of this node.
type Shard interface {
	// ServeShard is the Handler of all requests but Refresh.
	ServeShard(ctx context.Context, req *Request, send func(*Part) error) error
	// CopiesIndexes reports whether this is the primary of a shard that has copies of definitions.
	CopiesIndexes() bool
	// CopyIndexes replaces the definitions with Header.All, unless the shard owns them.
	CopyIndexes(ctx context.Context, owner *Header) error
}

// Config connects a Coordinator with its node.
type Config struct {
	Shard   Shard
	Cluster cluster.Source
	Primary func(shard int) (_ Peer, known bool)
	Peers   func() []Peer // all other nodes
	Dial    func(context.Context, Peer) (Conn, error)
}

// Coordinator is one node's part in the FT commands. Its methods are safe for concurrent use.
type Coordinator struct {
	cfg        Config
	pool       pool
	refreshing chan struct{} // a lock, so that an older copy does not replace a newer one
}

// New returns a coordinator, which needs Run.
func New(cfg Config) *Coordinator {
	return &Coordinator{cfg: cfg, pool: pool{dial: cfg.Dial, idle: map[Peer][]*conn{}}, refreshing: make(chan struct{}, 1)}
}

// refreshEvery bounds how long a shard keeps an index after it has missed FT.DROPINDEX.
const refreshEvery = 10 * time.Second

// Run refreshes the shard's copy of the definitions and closes idle connections, until ctx ends.
func (c *Coordinator) Run(ctx context.Context) error {
	defer c.pool.expire(true)
	for {
		if err := backoff.Sleep(ctx, refreshEvery); err != nil {
			return err
		}
		if c.pool.expire(false); c.cfg.Shard.CopiesIndexes() {
			ctx, cancel := context.WithTimeout(ctx, refreshEvery)
			_ = c.refresh(ctx) // a search that needs the copy reports the error
			cancel()
		}
	}
}

// handle is the Handler of this node.
func (c *Coordinator) handle(ctx context.Context, req *Request, send func(*Part) error) error {
	if req.Op == Refresh {
		return c.refresh(ctx)
	}
	return c.cfg.Shard.ServeShard(ctx, req, send)
}

// primary returns the Handler of a shard's primary.
func (c *Coordinator) primary(shard int) Handler {
	return func(ctx context.Context, req *Request, send func(*Part) error) (err error) {
		switch to, known := c.cfg.Primary(shard); {
		case !known:
			err = Unavailable("it has no primary")
		case to == Peer{}:
			err = c.handle(ctx, req, send)
		default:
			err = c.pool.handler(to)(ctx, req, send)
		}
		if isUnavailable(err) {
			return unavailablef("shard %d is unavailable: %v", shard, err)
		}
		return err
	}
}

// shards returns the shards that have slots according to this node's view, in ascending order.
func (c *Coordinator) shards() (numbers []int) {
	if v := c.cfg.Cluster.View(); v != nil {
		for _, a := range cluster.Assignments(v.Slots) {
			numbers = append(numbers, a.Shard)
		}
	}
	slices.Sort(numbers)
	return slices.Compact(numbers)
}

// A Command is a client's command that is being coordinated.
type Command struct {
	*Coordinator
	Request Request
	// Patience is how long it is repeated while shards are unavailable.
	Patience time.Duration

	partial partial
}

// retry repeats an attempt while it is Unavailable.
func (c *Command) retry(ctx context.Context, req Request, attempt func(*Request) error) error {
	wait := backoff.Backoff{Most: 100 * time.Millisecond}
	for failedAt := (time.Time{}); ; req.Repeated = true {
		sent := req
		err := attempt(&sent)
		if failedAt.IsZero() {
			failedAt = time.Now()
		}
		switch {
		case err != nil && ctx.Err() != nil:
			return context.Cause(ctx)
		case !isUnavailable(err):
			return err
		case time.Since(failedAt) >= c.Patience:
			return fmt.Errorf("%w: %v", errGaveUp, err)
		}
		if backoff.Sleep(ctx, wait.Next()) != nil {
			return context.Cause(ctx)
		}
	}
}

var errGaveUp error = command.Error("CLUSTERDOWN The command needs shards that are not available")

// gather sends the command to all shards until their responses cover each slot once and use the current definition of
// the index. It then calls merge, which may itself fail with Unavailable. unknown is the error if there is no such index.
func (c *Command) gather(ctx context.Context, op Op, unknown error, merge func(*keyspace.IndexDefinition, []*stream) error) error {
	req := c.Request
	req.Op = op
	return c.retry(ctx, req, func(req *Request) error {
		shards := c.shards()
		streams := make([]*stream, len(shards))
		for i, shard := range shards {
			streams[i] = start(ctx, req, c.primary(shard))
			defer streams[i].close()
		}
		headers, err := c.partial.headers(streams)
		if err != nil {
			return err
		}
		tolerated := c.partial.tolerated()
		current, stale, err := checkHeaders(headers, tolerated.Unavailable)
		switch {
		case err != nil:
			return err
		case current == nil:
			return unknown
		case len(stale) > 0 && !tolerated.Outdated:
			for i, at := range stale {
				stale[i] = shards[at]
			}
			ctx, cancel := c.partial.boundRefresh(ctx)
			defer cancel()
			return c.refreshStale(ctx, stale)
		}
		var usable []*stream
		for i, h := range headers {
			if h == nil || slices.Contains(stale, i) {
				continue
			}
			if usable = append(usable, streams[i]); h.Definition.Build.MustRevert() && op != DeleteDocuments {
				return c.revert(ctx, h.Definition)
			}
		}
		return merge(current, usable)
	})
}

// checkHeaders verifies that responses cover each slot exactly once. It returns the current definition of the index, and
// the positions of the headers that have another one. With gaps, slots may be missing and headers nil, and the first copy
// of the definition stands in for that of a missing owner.
func checkHeaders(headers []*Header, gaps bool) (current *keyspace.IndexDefinition, stale []int, _ error) {
	var covered slot.Set
	for _, h := range headers {
		if h == nil {
			continue
		}
		if twice := covered.Intersect(h.Slots.Set); !twice.Empty() {
			return nil, nil, unavailablef("slots %.100s have moved during the command", twice)
		}
		if covered = covered.Union(h.Slots.Set); h.Slots.Has(command.IndexSlot) || current == nil && !covered.Has(command.IndexSlot) {
			current = h.Definition
		}
	}
	if missing := slot.All().Minus(covered); !missing.Empty() && (!gaps || current == nil && missing.Has(command.IndexSlot)) {
		return nil, nil, unavailablef("no shard serves slots %.100s", missing)
	}
	for i, h := range headers {
		if h != nil && !SameDefinition(h.Definition, current) {
			stale = append(stale, i)
		}
	}
	return current, stale, nil
}

// SameDefinition compares two definitions, which may be nil.
func SameDefinition(a, b *keyspace.IndexDefinition) bool {
	return a == b || a != nil && b != nil && a.Name == b.Name && slices.Equal(a.Args, b.Args)
}

// refreshStale has shards refresh their definitions, and returns why the command must be repeated.
func (c *Coordinator) refreshStale(ctx context.Context, shards []int) error {
	if err := c.refreshShards(ctx, shards); err != nil {
		return unavailablef("the definition of the index cannot be copied: %v", err)
	}
	return unavailablef("shards %v had another definition of the index", shards)
}
