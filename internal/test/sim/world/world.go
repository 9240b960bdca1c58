// Package world puts the in-memory etcd, S3 and network together and gives each simulated process its
// clients of them. It does not import package node, so that the tests inside that package can use it.
package world

import (
	"context"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/internal/test/sim/fabric"
	"github.com/redoubtdb/redoubt/internal/test/sim/memetcd"
	"github.com/redoubtdb/redoubt/internal/test/sim/memnet"
	"github.com/redoubtdb/redoubt/internal/test/sim/mems3"
	"github.com/redoubtdb/redoubt/s3segments"
)

const (
	// s3Latency is added to each request to S3.
	s3Latency = 10 * time.Millisecond
	// linger is how long goroutines get to end after the test. Virtual time stops then, and synctest fails the
	// test if any is left.
	linger = time.Minute
)

// World is what the processes of one simulation share.
type World struct {
	Fabric *fabric.Fabric
	Etcd   *memetcd.Server

	t   testing.TB
	s3  mems3.Server
	net memnet.Network
}

// New returns an empty world that ends with the test. It must be called inside synctest.Test.
func New(t testing.TB, seed uint64) *World {
	w := &World{Fabric: fabric.New(seed), Etcd: memetcd.New(), t: t}
	w.Fabric.Add(fabric.Rule{To: mems3.Host, Delay: s3Latency})
	t.Cleanup(func() {
		w.Etcd.Stop()
		time.Sleep(linger)
		w.Fabric.Close()
	})
	return w
}

// Process is a host with its clients.
type Process struct {
	*fabric.Host
	Etcd    *clientv3.Client
	Store   *s3segments.Store
	Network *memnet.Stack
}

// Process starts a host whose Store has the objects of a cluster. It is killed at the end of the test, if not before.
func (w *World) Process(name, cluster string) *Process {
	h := w.Fabric.Host(name)
	store, err := s3segments.OpenStore(context.Background(), w.s3.Config(h, cluster))
	if err != nil {
		w.t.Fatalf("open the object store of %s: %v", name, err)
	}
	cli := w.Etcd.Client(h)
	w.t.Cleanup(func() {
		h.Kill()
		_ = cli.Close() // always reports that its context has ended
	})
	return &Process{Host: h, Etcd: cli, Store: store, Network: w.net.Stack(h)}
}
