package node

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/etcd/etcderr"
	"github.com/redoubtdb/redoubt/internal/sys/cadence"
	"github.com/redoubtdb/redoubt/internal/text/printable"
	"github.com/redoubtdb/redoubt/node/ops/repair"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot/rescue"
	"github.com/redoubtdb/redoubt/wal"
)

// ErrRestart is returned by Run when the node has waited for a recovery or for access to etcd, and that wait is over,
// or when its shard has rejoined a promoted region. Its data is safe, and a new Node can serve the shard.
var ErrRestart = errors.New("node: the shard is available again, and the node must restart")

// errAsked ends a node's duties, so that its answer to a recovery is final.
var errAsked = errors.New("a recovery has asked the shard's nodes to stop")

const (
	rescueTick = time.Second
	// rescueAfter is how long a node is adrift before it saves the log head. A failover is shorter.
	rescueAfter = 2 * time.Second
	// asideRetry is the time between attempts to save irreplaceable data.
	asideRetry = 10 * time.Second
	// peerMemory is how long a peer counts as part of the shard after its registration has ended.
	peerMemory = 10 * time.Second
	// rescueProbe bounds a request to an etcd that may be gone, and rescueAtExit the last attempt to save.
	rescueProbe  = time.Second
	rescueAtExit = 10 * time.Second
)

// rescueEnv is what a rescuer needs of its node.
type rescueEnv struct {
	cfg      *Config
	log      *slog.Logger
	shard    *etcdfence.Shard
	segments *s3segments.Shard
	owner    *atomic.Pointer[s3segments.Owner]
	repair   *repair.Repairer

	started      func() time.Time
	applied      func() wal.Position
	replicas     func() []etcdfence.NodeInfo
	adrift       func(now time.Time) bool // the node knows of no primary that would seal its entries
	forgetLeader func()
}

// rescuer is the node's side of package rescue. First watch runs, as one of the node's duties, and then finish.
type rescuer struct {
	rescueEnv
	tail   *rescue.Tail
	folder rescue.Folder

	peers    map[string]time.Time // when each was last registered
	saved    wal.Position
	answered string // the ID of a request
	failed   trouble

	reported  rescue.Memory
	notAside  error // why the last attempt to save irreplaceable data has failed
	nextAside time.Time
}

func newRescuer(n *Node, tail *rescue.Tail) *rescuer {
	env := rescueEnv{
		cfg: &n.cfg, log: n.log, shard: n.shard, segments: n.segments, owner: &n.owner, repair: n.repair,
		started: n.engine.Started, applied: n.engine.Position, replicas: n.replicas,
		forgetLeader: func() { n.leader.Led(nil) },
		adrift: func(now time.Time) bool {
			if n.region.Mode().Phase == etcdfence.Fenced {
				return false // its head is set aside from etcd
			}
			return n.leading.Load() == nil && (n.leader.Leader() == nil || n.offLog.Load() || n.rollCall.open(now, true))
		},
	}
	return &rescuer{rescueEnv: env, tail: tail, folder: rescue.Open(n.store, n.cfg.Shard), peers: map[string]time.Time{}}
}

// rescueWitness is nil for an embedded etcd, which no node outlives.
func rescueWitness(cfg *Config, tail *rescue.Tail) etcdfence.HeadCopy {
	if cfg.EmbeddedEtcd {
		return nil
	}
	return tail
}

// active reports whether the node has joined a shard whose etcd it could outlive.
func (r *rescuer) active() bool { return !r.cfg.EmbeddedEtcd && r.owner.Load() != nil }

// watch saves the log head while the node is adrift. It returns errAsked when a recovery begins.
func (r *rescuer) watch(ctx context.Context) error {
	tick := cadence.NewTicker(rescueTick)
	defer tick.Stop()
	for healthy := time.Now(); ; {
		select {
		case <-tick.C:
		case <-ctx.Done():
			r.notePeers(time.Now())
			return ctx.Err()
		}
		now := time.Now()
		r.tail.Shrink()
		r.notePeers(now)
		if !r.active() || !r.adrift(now) {
			healthy = now
			maps.DeleteFunc(r.peers, func(_ string, seen time.Time) bool { return now.Sub(seen) > peerMemory })
		} else if now.Sub(healthy) > rescueAfter {
			if request, _ := r.request(ctx); request != nil { // save logs an outage
				return errAsked
			}
			r.save(ctx, nil)
		}
	}
}

func (r *rescuer) notePeers(now time.Time) {
	for _, p := range r.replicas() {
		r.peers[p.ID] = now
	}
}

// request returns the pending request that concerns this node, or nil.
func (r *rescuer) request(ctx context.Context) (*rescue.Request, error) {
	request, err := r.folder.Request(ctx)
	if request == nil || request.Expired() || request.Generation < r.owner.Load().Generation {
		return nil, err
	}
	return request, nil
}

// unsaved reports whether the node has entries that object storage may lack.
func (r *rescuer) unsaved() bool {
	end, unsealed := r.tail.End()
	return unsealed && end != r.saved
}

// save publishes the tail if it has grown or the state of the memory has changed, or to answer a request, which may be nil.
func (r *rescuer) save(ctx context.Context, request *rescue.Request) {
	report := rescue.Report{Node: r.cfg.NodeID, Started: r.started(), Peers: slices.Sorted(maps.Keys(r.peers)), Memory: r.memory()}
	news := report.Memory.Differs != r.reported.Differs || report.Memory.Saved != r.reported.Saved || r.reported.Error == "" && report.Memory.Error != ""
	if request != nil && (request.ID != r.answered || news) {
		report.Answers = request.ID
	} else if !r.unsaved() && !news {
		return
	}
	end, _ := r.tail.End()
	err := r.folder.Publish(ctx, report, r.tail)
	if r.failed.set(errorText(err)) {
		r.log.Warn("cannot save the unsealed log entries to object storage", "err", err)
	}
	if err == nil {
		r.saved, r.answered, r.reported = end, report.Answers, report.Memory
		r.log.Warn("saved the unsealed log entries to object storage, in case etcd has lost them", "seq", end.Seq)
	}
}

func (r *rescuer) memory() rescue.Memory {
	if !r.repair.Irreplaceable() {
		return rescue.Memory{}
	}
	return rescue.Memory{Differs: true, Saved: r.repair.Saved(), Error: printable.Line(errorText(r.notAside))}
}

// setAside saves data that differs from the log, and reports whether the node may now drop its data.
func (r *rescuer) setAside(ctx context.Context) bool {
	if time.Now().Before(r.nextAside) {
		return false
	}
	if r.notAside = r.repair.SetAside(ctx); r.notAside != nil {
		r.nextAside = time.Now().Add(asideRetry)
		r.log.Error("this node's data differs from the log, and cannot be saved. Stopping the node discards it", "err", r.notAside)
	}
	return r.notAside == nil
}

// suspends reports whether a node whose duties have ended for some reason stays alive with its data.
func suspends(why error) bool { return errors.Is(why, errAsked) || etcderr.Denied(why) }

// finish takes the reason for which the node's duties have ended, and returns the result of Run.
func (r *rescuer) finish(ctx context.Context, why error) error {
	if !r.active() || errors.Is(why, ErrRestart) {
		return why
	}
	if errors.Is(why, s3segments.ErrNotOwner) {
		if request, _ := r.request(ctx); request == nil {
			for !r.setAside(ctx) { // the recovery has not asked whether it may be lost
				if pause(ctx, rescueTick) != nil {
					break
				}
			}
			return why
		}
		why = errAsked
	}
	if suspends(why) {
		if why = r.suspend(ctx, why); ctx.Err() == nil {
			return why
		}
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), rescueAtExit)
	defer cancel()
	if r.unsaved() && !r.inEtcd(ctx) {
		r.save(ctx, nil)
	}
	r.setAside(ctx)
	return why
}

// suspend answers requests until the node's memory is no longer needed. Errors: ErrRestart, that of ctx.
func (r *rescuer) suspend(ctx context.Context, why error) error {
	r.forgetLeader()
	r.log.Error("this node keeps its data and waits. If etcd was lost or restored from a backup, leave it running and run `redoubt recover --all`", "why", why)
	for {
		// The owner is read first: a recovery changes it only while its request is pending.
		recovered := errors.Is(r.segments.StillOwner(ctx, *r.owner.Load()), s3segments.ErrNotOwner)
		request, err := r.request(ctx)
		released := request == nil && err == nil && (recovered || r.inEtcd(ctx) && r.inCluster(ctx))
		if !released {
			r.save(ctx, request) // first, because saving the data can take longer than a recovery waits for answers
		}
		// A recovery that has the node's answer leaves its data unsaved only with the operator's consent.
		if safe := r.setAside(ctx); released && (safe || recovered && r.answered != "") {
			return ErrRestart
		}
		if err := pause(ctx, rescueTick); err != nil {
			return err
		}
	}
}

// inEtcd reports whether etcd confirms that its log has all that the node has seen committed.
func (r *rescuer) inEtcd(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, rescueProbe)
	defer cancel()
	end, _ := r.tail.End()
	if applied := r.applied(); applied.Seq > end.Seq {
		end = applied
	}
	err := r.shard.Holds(ctx, end)
	return err == nil || errors.Is(err, etcdfence.ErrTrimmed)
}

// inCluster reports whether a new node would find its shard through the main etcd.
func (r *rescuer) inCluster(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, rescueProbe)
	defer cancel()
	placement, err := r.shard.Placement(ctx)
	return err == nil && placement.Etcd(r.cfg.Shard) == r.shard.Etcd()
}
