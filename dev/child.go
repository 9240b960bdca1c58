package dev

import (
	"bytes"
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/errgroup"

	"github.com/redoubtdb/redoubt/internal/config"
	"github.com/redoubtdb/redoubt/internal/telemetry/audit"
	"github.com/redoubtdb/redoubt/internal/telemetry/metricsserver"
	"github.com/redoubtdb/redoubt/node"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot"
)

// ChildCommand is the hidden command of Config.Program that calls RunChild.
const ChildCommand = "dev-node"

// A child reads its childSpec from stdin, and inherits these descriptors.
const (
	lockFD    = 3 // see lockChildren
	reportsFD = 4 // takes childReport values
)

// reportEvery is how often a child checks whether its role has changed.
const reportEvery = 20 * time.Millisecond

// childSpec is a node's configuration in a form that can be sent to a child process.
type childSpec struct {
	Dir       string
	Endpoints Endpoints
	Metrics   string // path of a socket to serve them on; empty: none

	Settings   map[string][]byte // each field of node.Config with a setting tag, encoded
	Listen     string
	TLS        node.TLSConfig
	Snapshots  node.SnapshotConfig
	Directives *node.Directives
}

// childReport is a child's new role, or the error that it exits with.
type childReport struct {
	Role  node.Role
	Error string
	Kind  int // 1 + the error's index in childErrors; 0: none of them
}

// childErrors are the errors that a Dev and its callers look for.
var childErrors = []error{snapshot.ErrDataLeft, snapshot.ErrOtherHistory, syscall.ENOSPC, node.ErrShardRemoved}

func (r childReport) Unwrap() error {
	if r.Kind < 1 || r.Kind > len(childErrors) {
		return nil
	}
	return childErrors[r.Kind-1]
}

// childError is an error that a child has reported.
type childError struct{ childReport }

func (e childError) Error() string { return e.childReport.Error }

func (s *childSpec) set(cfg *node.Config) error {
	s.Listen, s.TLS, s.Snapshots, s.Directives = cfg.Listen, cfg.TLS, cfg.Snapshots, cfg.Directives
	s.Settings = map[string][]byte{}
	for name, field := range config.FieldsOf(cfg) {
		var b bytes.Buffer
		if err := gob.NewEncoder(&b).Encode(field); err != nil {
			return fmt.Errorf("encode %s: %w", name, err)
		}
		s.Settings[name] = b.Bytes()
	}
	return nil
}

// config is the reverse of set.
func (s *childSpec) config() (node.Config, error) {
	cfg := node.Config{Listen: s.Listen, TLS: s.TLS, Snapshots: s.Snapshots, Directives: s.Directives}
	for name, field := range config.FieldsOf(&cfg) {
		if err := gob.NewDecoder(bytes.NewReader(s.Settings[name])).Decode(field); err != nil {
			return cfg, fmt.Errorf("decode %s (restart dev if the program was replaced): %w", name, err)
		}
	}
	return cfg, nil
}

// RunChild runs a node in a process that a Dev has started, until ctx ends. The process exits at once when its
// parent is gone. An error of the node goes to the parent, and is not returned.
func RunChild(ctx context.Context, log *slog.Logger, level *slog.LevelVar) error {
	var spec childSpec
	if err := gob.NewDecoder(os.Stdin).Decode(&spec); err != nil {
		return fmt.Errorf("%w: only redoubt dev starts this command: %w", ErrConfig, err)
	}
	go func() { // ends with the process
		_, _ = io.Copy(io.Discard, os.Stdin)
		os.Exit(1) // etcd has gone with the parent, so nothing more can be committed
	}()
	syscall.CloseOnExec(lockFD)
	syscall.CloseOnExec(reportsFD)
	reports := gob.NewEncoder(os.NewFile(reportsFD, "reports"))
	err := spec.run(ctx, log, level, reports)
	if err == nil || errors.Is(err, node.ErrRestart) || ctx.Err() != nil && errors.Is(err, context.Canceled) {
		return nil
	}
	kind := slices.IndexFunc(childErrors, func(known error) bool { return errors.Is(err, known) })
	return reports.Encode(childReport{Error: err.Error(), Kind: kind + 1})
}

func (s *childSpec) run(ctx context.Context, log *slog.Logger, level *slog.LevelVar, reports *gob.Encoder) (err error) {
	cfg, err := s.config()
	if err != nil {
		return err
	}
	registry := prometheus.NewRegistry()
	cfg.Logger, cfg.LogLevel, cfg.Metrics = log, level, registry
	complete(&cfg, s.Endpoints, newDisk(s.Dir, nil))
	store := s.Endpoints.StoreConfig()
	store.Logger, store.Metrics = log, node.NewStoreMetrics(prometheus.WrapRegistererWith(prometheus.Labels{"node": cfg.NodeID}, registry))
	if cfg.Store, err = s3segments.OpenStore(ctx, store); err != nil {
		return err
	}
	defer cfg.Store.Close()
	if cfg.Etcd, err = s.Endpoints.dialEtcd(); err != nil {
		return err
	}
	defer cfg.Etcd.Close() // the node has ended its leases by then
	file, err := audit.File(filepath.Join(s.Dir, auditName))
	if err != nil {
		return err
	}
	cfg.Audit = audit.New(audit.Options{Source: "dev", Logger: log}, file)
	defer func() { err = errors.Join(err, cfg.Audit.Close()) }()
	cfg.PaceCollector = true
	n, err := node.New(cfg)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, n.Close()) }()
	if err := pinShared(ctx, cfg.ClusterEndpointListen); err != nil {
		log.Warn("the cluster endpoint spreads its clients over the nodes; give redis-benchmark a node's own port", "err", err)
	}
	if s.Metrics != "" {
		server, err := metricsserver.Start(ctx, metricsserver.Config{Addr: "unix:" + s.Metrics, Metrics: registry, Open: true, Healthy: ctx.Err})
		if err != nil {
			return err
		}
		defer server.Close()
	}
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return n.Run(ctx) })
	g.Go(func() error { return reportRoles(ctx, n, reports) })
	return g.Wait()
}

func reportRoles(ctx context.Context, n *node.Node, reports *gob.Encoder) error {
	tick := time.NewTicker(reportEvery)
	defer tick.Stop()
	for last := node.RoleLoading; ; {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return nil
		}
		if role := n.Role(); role != last {
			if err := reports.Encode(childReport{Role: role}); err != nil {
				return err
			}
			last = role
		}
	}
}
