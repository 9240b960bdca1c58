package node

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/wal"
	"github.com/redoubtdb/redoubt/wal/level"
)

// levelLookEvery is how often a primary looks whether all nodes read a higher level by now.
const levelLookEvery = time.Second

// readers is what a node has seen of who reads what, and who keeps the shard's level down.
// Every node keeps it: it may be the next primary.
type readers struct {
	mu   sync.Mutex
	seen *level.Record
	held string
}

func newReaders(now time.Time) *readers {
	return &readers{seen: level.NewRecord(now, level.Memory)}
}

// saw takes the nodes that are there.
func (r *readers) saw(now time.Time, nodes []etcdfence.NodeInfo) {
	here := make([]level.Reader, len(nodes))
	for i, n := range nodes {
		here[i] = level.Reader{ID: n.ID, Reads: level.Said(n.Reads)}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.seen.Saw(now, here)
}

// next is the level that a shard may be raised to, and notes who keeps it from more.
func (r *readers) next(now time.Time, at int, newShard bool, hold level.Hold, log *slog.Logger) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	to, held := r.seen.Next(now, at, newShard, hold)
	if held != r.held && held != "" {
		log.Info("the format level cannot rise yet", "format_level", at, "newest", level.Newest, "held by", held)
	}
	r.held = held
	return to
}

func (r *readers) heldBy() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.held
}

// watchLevel hears which level the shard is at, until ctx ends. It fails when this build
// does not read that: the node was away for long while the others were upgraded.
func (n *Node) watchLevel(ctx context.Context) error {
	return n.shard.WatchLevel(ctx, func(at int) error { return adoptLevel(n.engine, at) })
}

// adoptLevel tells the engine the shard's level, unless this build does not read it.
func adoptLevel(e *engine.Engine, at int) error {
	if err := level.Check(at); err != nil {
		return fmt.Errorf("%w: %w", wal.ErrNewerFormat, err)
	}
	e.HeardLevel(at)
	return nil
}

// raiseLevel raises the shard's level when all its nodes read a higher one, until it is at
// the newest or the term ends.
func (n *Node) raiseLevel(ctx context.Context, p *leadership) {
	for n.engine.Level() < level.Newest && ctx.Err() == nil {
		n.upgrade.advance(ctx)
		if !n.tryLevel(ctx, p.term, p.first) && pause(ctx, levelLookEvery) != nil {
			return
		}
	}
}

// tryLevel raises the shard's level if that may be, and reports whether it has risen.
func (n *Node) tryLevel(ctx context.Context, term *etcdfence.Term, newShard bool) bool {
	was := n.engine.Level()
	to := n.readers.next(time.Now(), was, newShard, n.upgrade.hold(), n.log)
	if to <= was {
		return false
	}
	at, err := term.RaiseLevel(ctx, to, func(all []etcdfence.NodeInfo) bool { return n.allRead(all, to) })
	if err != nil {
		n.log.Warn("cannot raise the shard's format level, retrying", "err", err)
		return false
	}
	if n.engine.HeardLevel(at); at > was {
		n.log.Info("raised the shard's format level, as all nodes support it", "format_level", at, "was", was)
	}
	return at > was
}

// allRead reports whether all of the shard's nodes among them read a level.
func (n *Node) allRead(all []etcdfence.NodeInfo, at int) bool {
	for _, i := range all {
		if i.Shard == n.cfg.Shard && level.Said(i.Reads) < at {
			return false
		}
	}
	return true
}

// levelHeldBy says what a leader's shard waits for, or nothing.
func levelHeldBy(n *Node) string {
	switch p, hold := n.leading.Load(), n.upgrade.hold(); {
	case p == nil || n.engine.Level() >= level.Newest:
	case !p.standby:
		return n.readers.heldBy()
	case hold.Ceiling() < level.Newest:
		return hold.Waiting()
	}
	return ""
}

// infoLevel tells in INFO what is written, and what a primary waits for.
func infoLevel(field infoField, n *Node) {
	field("level", n.engine.Level())
	field("level_newest", level.Newest)
	if held := levelHeldBy(n); held != "" {
		field("level_held_by", held)
	}
}
