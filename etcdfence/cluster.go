package etcdfence

import (
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdset"
)

// Cluster is what the shards of a cluster share in etcd: users, parameters, and the
// registrations of nodes, relays and observers. Its methods may be called concurrently.
type Cluster struct {
	*conn
	name    string
	etcds   etcdsInUse
	skipped []string // see Without
}

// tuning are bounds that only tests change; 0 is the usual.
type tuning struct {
	audit      time.Duration // see etcdwatch.Watcher
	queueLen   int
	queueBytes int64
	pageBytes  int64         // aimed at for one page of a paged read
	spillStall time.Duration // see spillStall
	spaceEvery time.Duration // see spaceEvery
	oneLease   bool          // a term keeps its lease after an etcd election
}

// OpenCluster returns a handle for a cluster; it does no I/O. The client stays the
// caller's to close. name must satisfy CheckName.
func OpenCluster(cli *clientv3.Client, name string, o Options) *Cluster {
	o = o.withDefaults()
	shared := &common{
		main: cli, folders: newFolders(name), o: o, clk: newClock(o.Now), log: o.Logger.With("cluster", name),
		tune: tuning{pageBytes: 4 << 20, spillStall: spillStall, spaceEvery: spaceEvery},
	}
	return &Cluster{
		conn: shared.connTo(etcdset.Main), name: name,
		etcds: etcdsInUse{turn: make(chan struct{}, 1), placed: Placement{}, changed: make(chan struct{})},
	}
}
