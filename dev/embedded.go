package dev

import (
	"context"
	"errors"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"github.com/redoubtdb/redoubt/node"
)

// embedded is a node that runs in this process.
type embedded struct {
	cfg     node.Config
	node    atomic.Pointer[node.Node]
	metrics atomic.Pointer[prometheus.Registry]
}

// open creates the node, on the ports of the previous one.
func (e *embedded) open() error {
	metrics := prometheus.NewRegistry()
	e.cfg.Metrics = metrics
	n, err := node.New(e.cfg)
	if err != nil {
		return err
	}
	e.cfg.Listen, e.cfg.TLS.Listen = n.Addr(), n.TLSAddr()
	e.node.Store(n)
	e.metrics.Store(metrics)
	return nil
}

// Run replaces a node that must restart.
func (e *embedded) Run(ctx context.Context) error {
	for {
		if err := e.node.Load().Run(ctx); !errors.Is(err, node.ErrRestart) {
			return err
		}
		if err := e.Close(); err != nil || ctx.Err() != nil {
			return err
		}
		if err := e.open(); err != nil {
			return err
		}
	}
}

// Role is that of the current node.
func (e *embedded) Role() node.Role { return e.node.Load().Role() }

// Close closes the current node.
func (e *embedded) Close() error { return e.node.Load().Close() }

// Gather returns the current node's metrics.
func (e *embedded) Gather() ([]*dto.MetricFamily, error) { return e.metrics.Load().Gather() }
