package main

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"sync/atomic"
	"time"

	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// regionLatency is the one-way latency to the other region's bucket.
const regionLatency = 40 * time.Millisecond

// regionWindow is what one connection carries per round trip: Linux's default limit on a send buffer.
const regionWindow = 4 << 20

// regionNodeFlags seal every second. The long lease keeps a busy disk from causing a failover.
var regionNodeFlags = []string{"--segment-age", "1s", "--lease-ttl", "30s"}

// A region has an etcd member, an S3 server, a node and a mirror process.
type region struct {
	etcd          *stores.Etcd
	store         *stores.S3
	local, remote cluster.Target // as its own processes and the other region reach it
	addr          string         // of the node
}

// regionPair is a primary region and its standby.
type regionPair struct {
	primary, standby *region
}

// startRegionStores starts a region's etcd and S3 server. If requests is not nil, it counts the server's requests.
func startRegionStores(tb testenv.TB, bin string, requests *atomic.Int64) *region {
	r := &region{etcd: stores.StartEtcd(tb, 1, stores.EtcdOptions{}), store: stores.StartVersityGW(tb, "--enable-odirect")}
	if requests != nil {
		interceptReplies(tb, r.store, func(*http.Request, time.Time) { requests.Add(1) })
	}
	r.local = targetOf(tb, bin, r.etcd, r.store)
	remote, link := r.local.Remote(tb)
	link.SetLatency(regionLatency)
	link.SetInFlight(regionWindow / 2)
	r.remote = remote
	return r
}

func startRegionPair(ctx context.Context, tb testenv.TB, c config, requests *atomic.Int64) (*regionPair, error) {
	p := &regionPair{primary: startRegionStores(tb, c.redoubt, requests), standby: startRegionStores(tb, c.redoubt, requests)}
	flags := slices.Concat(regionNodeFlags, c.nodeFlags)
	p.primary.addr = startRedoubtNodeOn(tb, c.redoubt, p.primary.etcd, p.primary.store, flags...).addr
	p.primary.local.StartMirror(tb, p.standby.remote)
	if err := runToEnd(ctx, p.standby.local.PeerCommand("from", p.primary.remote, "standby", "create")); err != nil {
		return nil, err
	}
	p.standby.local.StartMirror(tb, p.primary.remote)
	node, addr, _ := nodeCommand(tb, c.redoubt, p.standby.etcd, p.standby.store, flags...)
	testenv.Start(tb, node)
	p.standby.addr = addr
	testenv.Eventually(tb, ready, "the standby serves reads", func(ctx context.Context) error {
		_, err := do(ctx, addr, "GET", probeKey)
		return err
	})
	return p, nil
}

// switchOver exchanges the roles.
func (p *regionPair) switchOver(ctx context.Context) error {
	if err := runToEnd(ctx, p.primary.local.PeerCommand("peer", p.standby.remote, "switchover")); err != nil {
		return err
	}
	p.primary, p.standby = p.standby, p.primary
	return nil
}

func runToEnd(ctx context.Context, c testenv.Command) error {
	out, code, err := testenv.Run(ctx, c)
	if err == nil && code != 0 {
		err = fmt.Errorf("%s exited with status %d:\n%s", c.Name, code, out)
	}
	return err
}
