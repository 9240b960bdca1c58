// Package relayguard keeps a machine's relay from holding clients that it cannot serve. It runs in the server, which
// unlike the relay and the agent can ask the other machines, knows the installation's settings, and may record events.
//
// Once a second, a [Guard] tells the relay which ports to keep closed (orders.go): those of the clusters whose primary
// only other machines' relays reach (cutoff.go). The order expires, so no port stays closed without a server. The relay
// answers the probes of a closed port at a private address, so their results do not depend on the order.
//
// A relay that answers no order, and that the kernel has no reason to run, is frozen (frozen.go). The guard kills it,
// and the agent starts a new one. Neither decision needs etcd.
package relayguard

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/redoubtdb/redoubt/control/health/probe"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/sys/cadence"
)

// checkEvery is the interval of checks, and the time limit of each request.
const checkEvery = time.Second

// Process is the relay of a machine, across its restarts.
type Process interface {
	Socket() string
	PID() int // 0 if none runs
	Kill(pid int) error
}

// Config is what a Guard needs.
type Config struct {
	Machine string
	Relay   Process
	Proc    fs.FS       // /proc; without it, no relay counts as frozen
	Held    func() bool // true while nothing may be done automatically
	Own     func() *probe.Report
	Others  func(context.Context) map[string]*probe.Report // by machine, of those that answer
	// Announce records an event. It may wait for etcd.
	Announce func(ctx context.Context, kind wire.EventType, reason, message string)
	Logger   *slog.Logger
}

// Guard watches one relay.
type Guard struct {
	cfg    Config
	send   func(ctx context.Context, socket string, clusters []string) (map[string]string, error)
	probes atomic.Pointer[map[string]string] // see ProbeAddr

	// Only Run uses these.
	ports    Ports
	closed   map[string]string // the last receipt
	still    stillness
	restarts []time.Time
	events   sync.WaitGroup
}

// New returns a guard that does nothing before Run.
func New(cfg Config) *Guard { return &Guard{cfg: cfg, send: sendOrder} }

// ProbeAddr returns where the relay answers the probes of a cluster whose port is closed, or "".
func (g *Guard) ProbeAddr(cluster string) string {
	if all := g.probes.Load(); all != nil {
		return (*all)[cluster]
	}
	return ""
}

// Run checks the relay until ctx ends.
func (g *Guard) Run(ctx context.Context) {
	defer g.events.Wait()
	ticker := cadence.NewTicker(checkEvery)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
			g.check(ctx)
		case <-ctx.Done():
			return
		}
	}
}

func (g *Guard) check(ctx context.Context) {
	held, own := g.cfg.Held(), g.cfg.Own()
	var cut []string
	if held {
		g.ports = nil
	} else {
		cut = g.compare(ctx, own)
	}
	limited, cancel := context.WithTimeout(ctx, checkEvery)
	defer cancel()
	closed, err := g.send(limited, g.cfg.Relay.Socket(), cut)
	if g.probes.Store(&closed); err == nil {
		g.announceChanges(ctx, closed, own, held)
	}
	// A full backlog gives EAGAIN.
	if !errors.Is(err, context.DeadlineExceeded) && !errors.Is(err, syscall.EAGAIN) {
		g.still = stillness{}
		return
	}
	g.still = g.still.followedBy(readActivity(g.cfg.Proc, g.cfg.Relay.PID()))
	if !held && g.still.restartDue(g.restarts, time.Now()) {
		g.restart(ctx)
	}
}

// compare returns the clusters whose port is to be closed. It asks the other machines only while a probe fails.
func (g *Guard) compare(ctx context.Context, own *probe.Report) []string {
	ctx, cancel := context.WithTimeout(ctx, checkEvery)
	defer cancel()
	ports, cut := g.ports.FollowedBy(own, sync.OnceValue(func() map[string]*probe.Report { return g.cfg.Others(ctx) }))
	g.ports = ports
	return cut
}

// announceChanges records what the relay has done, which may be less than it was told.
func (g *Guard) announceChanges(ctx context.Context, closed map[string]string, own *probe.Report, held bool) {
	for name, c := range own.Clusters {
		switch was, is := g.closed[name] != "", closed[name] != ""; {
		case is && !was:
			g.announce(ctx, wire.Warning, "EndpointClosed", "the relay on %s closed the endpoint of %s, because %s", g.cfg.Machine, name, g.ports[name].evidence)
		case was && !is:
			why := "no other relay is known to do better"
			if reached(c.Endpoint) {
				why = "it reaches the primary"
			} else if held {
				why = "automatic moves are off or on hold"
			}
			g.announce(ctx, wire.Normal, "EndpointReopened", "the relay on %s reopened the endpoint of %s, because %s", g.cfg.Machine, name, why)
		}
	}
	g.closed = closed
}

func (g *Guard) restart(ctx context.Context) {
	frozen := g.still
	g.still = stillness{}
	g.restarts = append(slices.DeleteFunc(g.restarts, func(at time.Time) bool { return time.Since(at) >= restartMemory }), time.Now())
	if err := g.cfg.Relay.Kill(frozen.last.pid); err != nil {
		g.cfg.Logger.Warn("cannot kill the frozen relay", "pid", frozen.last.pid, "err", err)
		return
	}
	g.announce(ctx, wire.Warning, "RelayRestarted", "restarted the relay on %s, because process %d has neither answered nor run for %v",
		g.cfg.Machine, frozen.last.pid, time.Duration(frozen.checks)*checkEvery)
}

func (g *Guard) announce(ctx context.Context, kind wire.EventType, reason, format string, args ...any) {
	message := fmt.Sprintf(format, args...)
	g.events.Go(func() { g.cfg.Announce(ctx, kind, reason, message) })
}
