package sim

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/node"
	"github.com/redoubtdb/redoubt/test/sim/world"
)

// Node is a place in the shard at which one process after another runs. One goroutine at a time may call its methods.
type Node struct {
	ID          string // also its host's name in the rules of the fabric
	Addr        string // its own port
	PrimaryAddr string // its primary port

	shard *Shard
	last  *process     // nil: it was never started
	shift atomic.Int64 // of its host's wall clock
}

// process is one run of a node.
type process struct {
	*world.Process
	node  *node.Node
	stop  context.CancelFunc
	ended chan struct{}
	err   error // why it exited by itself; set before ended is closed
}

// Start starts a process, unless one is running. It has nothing in memory.
func (n *Node) Start() {
	if n.Running() {
		return
	}
	s := n.shard
	p := &process{Process: s.Process(n.ID, Cluster), ended: make(chan struct{})}
	cfg := node.Config{
		Cluster: Cluster, NodeID: n.ID, Listen: n.Addr, PrimaryListen: n.PrimaryAddr, EnableDebugCommand: "yes", ManagedUsers: s.login.User != "",
		Network: p.Network, Etcd: p.Etcd, Store: p.Store, Logger: slog.New(whileAlive{s.log.Handler(), p.Context()}),
		ClockShift: func() time.Duration { return time.Duration(n.shift.Load()) },
	}
	if s.configure != nil {
		s.configure(&cfg)
	}
	var err error
	if p.node, err = node.New(cfg); err != nil {
		s.t.Fatalf("start %s: %v", n.ID, err)
	}
	ctx, stop := context.WithCancel(p.Context())
	p.stop, n.last = stop, p
	s.running.Go(func() {
		defer close(p.ended)
		err := p.node.Run(ctx)
		if ctx.Err() == nil && p.Context().Err() == nil { // a kill fails requests before it has cancelled ctx
			p.err = fmt.Errorf("%s has exited: %w", n.ID, err)
			s.log.Error("exited", "node", n.ID, "err", err)
		}
		_ = p.node.Close() // the ports of a killed process are closed already
		p.Kill()
	})
}

// Kill is kill -9: from this moment on, nothing that the process does is seen outside it.
func (n *Node) Kill() { n.last.Kill() }

// Stop is SIGTERM: a primary hands over first. It returns when the process has exited.
func (n *Node) Stop() {
	n.last.stop()
	<-n.last.ended
}

// Pause is SIGSTOP, as far as fabric.Host.Pause can model it, until resume is called.
func (n *Node) Pause() (resume func()) { return n.last.Pause() }

// ShiftClock steps the wall clock to the true time plus a duration, as far as node.Config.ClockShift models that.
// The shift outlasts a restart.
func (n *Node) ShiftClock(by time.Duration) { n.shift.Store(int64(by)) }

// Running reports whether the node has a process, even a paused one.
func (n *Node) Running() bool { return n.last != nil && n.last.Context().Err() == nil }

// Is reports whether the node is running and has a role by its own account.
func (n *Node) Is(role node.Role) bool { return n.Running() && n.last.node.Role() == role }

// Err is why the last process has exited by itself; nil if it has not.
func (n *Node) Err() error {
	select {
	case <-n.last.ended:
		return n.last.err
	default:
		return nil
	}
}

// replyTimeout bounds each step of Do.
const replyTimeout = time.Second

// Do sends one command on a new connection, after READONLY, from the host Admin. A nil reply is no error.
func (n *Node) Do(ctx context.Context, command ...any) (any, error) {
	db := redis.NewClient(&redis.Options{
		Addr: n.Addr, Dialer: n.shard.Admin.Network.DialContext, Protocol: 2, DisableIdentity: true, MaxRetries: -1, DialerRetries: 1,
		DialTimeout: replyTimeout, ReadTimeout: replyTimeout, WriteTimeout: replyTimeout, ReadBufferSize: 4 << 10, WriteBufferSize: 4 << 10,
		PipelinePoolSize: -1, Username: n.shard.login.User, Password: n.shard.login.Password,
		OnConnect: func(ctx context.Context, c *redis.Conn) error { return c.ReadOnly(ctx).Err() },
	})
	defer db.Close()
	reply, err := db.Do(ctx, command...).Result()
	if err != nil && !errors.Is(err, redis.Nil) {
		return nil, fmt.Errorf("%v at %s: %w", command[0], n.ID, err)
	}
	return reply, nil
}

// whileAlive drops what the goroutines of a killed process log while they wind down.
type whileAlive struct {
	slog.Handler
	alive context.Context
}

func (h whileAlive) Enabled(ctx context.Context, level slog.Level) bool {
	return h.alive.Err() == nil && h.Handler.Enabled(ctx, level)
}

func (h whileAlive) WithAttrs(attrs []slog.Attr) slog.Handler {
	return whileAlive{h.Handler.WithAttrs(attrs), h.alive}
}

func (h whileAlive) WithGroup(name string) slog.Handler {
	return whileAlive{h.Handler.WithGroup(name), h.alive}
}
