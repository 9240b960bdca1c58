package exporter

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"
	"golang.org/x/time/rate"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/internal/telemetry/audit"
	"github.com/redoubtdb/redoubt/jobs/exporter/translate"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
)

const (
	maxConnections = 64 // of a port
	maxLogins      = 2  // that nodes check at the same time
	// quickRefusals are sent at once, and later ones once a second, because Redis 8 retries without a pause.
	quickRefusals = 8
)

// Port is where one shard is served.
type Port struct {
	Shard    clusterlog.Shard
	Listener net.Listener
	Target   translate.Target
}

// stopped describes an error that ends the export, if there is one.
func (p Port) stopped(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("the export of shard %d has stopped: %w", p.Shard.Number, err)
}

// Server serves replicas.
type Server struct {
	Cluster Cluster
	Ports   []Port
	TLS     func() *tls.Config // nil: plaintext
	TempDir string
	// DialNode connects to a node as a client that has to log in.
	DialNode func(context.Context, etcdfence.NodeInfo) (net.Conn, error)
	Audit    *audit.Log
	Logger   *slog.Logger

	builds, logins   *semaphore.Weighted
	refusals         *rate.Limiter
	finishedWarnings *rate.Sometimes
}

// fatal is an error that ends the export, and not only a connection.
type fatal struct{ error }

func (f fatal) Unwrap() error { return f.error }

func isFatal(err error) bool {
	_, ok := errors.AsType[fatal](err)
	return ok
}

// Run serves until ctx ends, and then returns nil. It closes the listeners.
//
// Errors: translate.ErrUnsupported, translate.ErrResharding, and those of a deleted cluster or a log that cannot be continued.
func (s *Server) Run(ctx context.Context) error {
	s.builds, s.logins = semaphore.NewWeighted(1), semaphore.NewWeighted(maxLogins)
	s.refusals = rate.NewLimiter(1, quickRefusals)
	s.finishedWarnings = &rate.Sometimes{Interval: time.Minute}
	g, ctx := errgroup.WithContext(ctx)
	for _, p := range s.Ports {
		context.AfterFunc(ctx, func() { _ = p.Listener.Close() })
		g.Go(func() error {
			id, err := identify(ctx, p.Shard)
			if err == nil {
				g.Go(func() error { return p.stopped(id.watch(ctx)) })
				s.accept(ctx, g, p, id)
			}
			if ctx.Err() != nil {
				return nil
			}
			return p.stopped(err)
		})
	}
	return g.Wait()
}

func (s *Server) accept(ctx context.Context, g *errgroup.Group, p Port, id identity) {
	known, room := new(histories), semaphore.NewWeighted(maxConnections)
	for room.Acquire(ctx, 1) == nil {
		nc, err := p.Listener.Accept()
		if err != nil {
			room.Release(1)
			if backoff.Sleep(ctx, time.Second) == nil {
				s.Logger.Warn("cannot accept a connection", "shard", p.Shard.Number, "err", err)
			}
			continue
		}
		g.Go(func() error {
			defer room.Release(1)
			c := &client{server: s, Port: p, identity: id, histories: known, log: s.Logger.With("shard", p.Shard.Number, "replica", nc.RemoteAddr().String())}
			err := c.serve(ctx, nc)
			if isFatal(err) {
				return p.stopped(id.explain(ctx, err))
			}
			if err != nil && ctx.Err() == nil {
				c.log.Warn("replica disconnected", "err", err)
			}
			return nil
		})
	}
}
