// Package world puts the in-memory etcd, S3 and network together and gives each simulated process its
// clients of them. It does not import package node, so that the tests inside that package can use it.
package world

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdset"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/test/sim/fabric"
	"github.com/redoubtdb/redoubt/test/sim/memetcd"
	"github.com/redoubtdb/redoubt/test/sim/memnet"
	"github.com/redoubtdb/redoubt/test/sim/mems3"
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

	etcds sync.Map // the additional *memetcd.Server, by endpoint
}

// New returns an empty world that ends with the test. It must be called inside bubble.Test.
func New(t testing.TB, seed uint64) *World {
	w := &World{Fabric: fabric.New(seed), Etcd: memetcd.New(), t: t}
	w.Fabric.Add(fabric.Rule{To: mems3.Host, Delay: s3Latency})
	t.Cleanup(func() {
		w.Etcd.Stop()
		for _, s := range w.etcds.Range {
			s.(*memetcd.Server).Stop()
		}
		time.Sleep(linger)
		w.Fabric.Close()
	})
	return w
}

// AddEtcd starts an additional etcd, unless it exists, and registers it. The rules of the fabric know it by its name.
func (w *World) AddEtcd(name string) *memetcd.Server {
	endpoint := "http://" + name + ":2379"
	s, _ := w.etcds.LoadOrStore(endpoint, memetcd.NewAt(name))
	if err := etcdset.Register(w.t.Context(), w.Process("operator", "any").Etcd, name, []string{endpoint}); err != nil {
		w.t.Fatalf("register etcd %s: %v", name, err)
	}
	return s.(*memetcd.Server)
}

// S3Requests returns how many requests S3 has received.
func (w *World) S3Requests() int { return w.s3.Requests() }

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
	etcdset.Enable(cli, func(endpoints []string) (*clientv3.Client, error) {
		s, ok := w.etcds.Load(endpoints[0])
		if !ok {
			return nil, fmt.Errorf("the simulation has no etcd at %s", endpoints[0])
		}
		return s.(*memetcd.Server).Client(h), nil
	})
	w.t.Cleanup(func() {
		h.Kill()
		_ = cli.Close() // always reports that its context has ended
	})
	return &Process{Host: h, Etcd: cli, Store: store, Network: w.net.Stack(h)}
}
