package cli

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// A cluster's endpoint is the same after all of its nodes were replaced and handed over, and who
// uses it without any retries has seen no error.
//
// It does not run in parallel: a node closes the connections that it could not move within two seconds.
func TestEndpointOutlivesNodes(t *testing.T) {
	testenv.Extended(t)
	l := startLaptopWith(t, nil, "--managed-lease-ttl", "1m") // which a stalled machine does not let expire
	port := strconv.Itoa(l.port + 2)                          // the first host's
	l.cli("cluster", "create", "shop", "--port", port, "--node-memory", "64MiB", "--num-replicas-per-shard", "1", "--acl-name", "open-access", "--wait")
	at, ca := l.cluster("shop").endpoint(), x509.NewCertPool()
	if !ca.AppendCertsFromPEM([]byte(l.cluster("shop").Status.CA)) {
		t.Fatal("the cluster has no CA")
	}
	if at != net.JoinHostPort("127.0.0.1", port) {
		t.Errorf("clients are told %s, and port %s was asked for", at, port)
	}
	connect := func(addr string) *redis.Client { // no retries
		db := redis.NewClient(&redis.Options{Addr: addr, MaxRetries: -1, DialTimeout: time.Minute, ReadTimeout: time.Minute, TLSConfig: &tls.Config{RootCAs: ca, MinVersion: tls.VersionTLS12}})
		t.Cleanup(func() { _ = db.Close() })
		return db
	}
	var added atomic.Int64
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var wg sync.WaitGroup
	const clients = 4
	for i := range clients {
		db := connect(at)
		wg.Go(func() {
			for ctx.Err() == nil {
				if err := db.Incr(context.WithoutCancel(ctx), "n").Err(); err != nil {
					t.Errorf("client %d: %v", i, err)
					return
				}
				added.Add(1)
			}
		})
	}
	goOn := func() {
		t.Helper()
		before := added.Load()
		testenv.Eventually(t, testenv.Patience, "clients go on", func(context.Context) error {
			if added.Load() < before+20*clients {
				return errors.New("not yet")
			}
			return nil
		})
	}
	for _, change := range [][]string{
		{"cluster", "update", "shop", "--node-memory", "96MiB", "--wait"},
		{"failover", "--cluster", "shop"},
		{"cluster", "update", "shop", "--num-replicas-per-shard", "0", "--wait"},
	} {
		goOn()
		l.cli(change...)
		goOn()
		if now := l.cluster("shop").endpoint(); now != at {
			t.Errorf("after %v the endpoint is %s, and was %s", change, now, at)
		}
	}
	stop()
	wg.Wait()
	if got, err := connect(at).Get(t.Context(), "n").Result(); err != nil || got != fmt.Sprint(added.Load()) {
		t.Errorf("%s were added, and told of %d (%v)", got, added.Load(), err)
	}
	// Readers have an endpoint of their own; there is no replica left, so the primary answers.
	c := l.cluster("shop").Status.Readers
	if got, err := connect(net.JoinHostPort(c.Address, strconv.Itoa(c.Port))).Get(t.Context(), "n").Result(); err != nil || got != fmt.Sprint(added.Load()) {
		t.Errorf("readers get %s (%v)", got, err)
	}
}
