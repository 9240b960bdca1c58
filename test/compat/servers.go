package main

import (
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// server is what a file of the suite runs against.
type server struct {
	addr    string // host:port
	process *testenv.Process
}

// leaseTTL bridges minutes in which a busy machine lets nobody renew: no test is
// about losing the lease.
const leaseTTL = "60s"

// startRedis starts the real server as Redis's own tests of external servers do.
func startRedis(tb testenv.TB) server {
	r := testenv.StartRedis(tb, "--enable-protected-configs", "yes")
	return server{r.Addr, r.Process()}
}

// startRedoubt starts a whole Redoubt in one process: one node, etcd and S3.
func startRedoubt(tb testenv.TB) server {
	d := cluster.NewSingleNodeDev(tb, testenv.Redoubt(tb), "--enable-debug-command", "yes", "--lease-ttl", leaseTTL,
		"--io-threads", "1", // some tests assume that two connections are served in the order in which they sent
	).Start()
	return server{d.Addr, d.Process}
}
