package main

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/internal/test/testenv"
)

// Valkey has a write on the disks of two zones after WAITAOF 1 1, but that alone is slower than it has to be. The
// primary sends REPLCONF GETACK right after the write. A replica builds its answer at once (replicationSendAck), and
// syncs afterwards (beforeSleep), so the answer has the previous synced offset. The write is confirmed only when another
// client's GETACK arrives, or by replicationCron, which runs once a second.
//
// So a lone writer sends WAIT first, after which WAITAOF asks again. WAIT alone is Valkey's best case: it promises no
// sync, but with appendfsync always a replica does sync before it writes its answer to the socket.
const (
	waitReplica = "WAIT 1 0"
	waitDisks   = "WAITAOF 1 1 0"
)

// startZonedValkey starts a primary with TLS and a password, and a replica in each other zone. Replication has no TLS,
// like the links between etcd's members.
func startZonedValkey(tb testenv.TB, latency time.Duration) *server {
	files := testenv.NewTLS(tb)
	s := valkey9.startTLS(tb, files, withFsync, slices.Concat(durable, []string{"--repl-diskless-sync-delay", "0"})...)
	link := testenv.NewProxy(tb, s.addr)
	link.SetLatency(latency)
	host, port, err := net.SplitHostPort(link.Addr())
	check(tb, err)
	s.secure(tb, files)
	for range zoneCount - 1 {
		replica := valkey9.build.Start(tb, slices.Concat(durable, []string{"--replicaof", host, port, "--primaryauth", s.login.password})...)
		s.rest = append(s.rest, replica.Process())
		testenv.Eventually(tb, ready, "Valkey's replica has its append-only file", func(ctx context.Context) error {
			info, err := login{}.info(ctx, replica.Addr)
			if err == nil && (info["master_link_status"] != "up" || info["aof_enabled"] != "1" || info["aof_rewrite_in_progress"] != "0") {
				err = fmt.Errorf("INFO has %v", info)
			}
			return err
		})
	}
	return s
}

// valkeyLoads returns the rows that repeat two of Redoubt's on Valkey.
func (b *bencher) valkeyLoads(ctx context.Context, s *server, lone, busy *zoneLoad) (loads []*zoneLoad, err error) {
	for _, row := range []struct {
		like  *zoneLoad
		waits []string
	}{
		{lone, []string{waitReplica, waitDisks}}, {busy, []string{waitDisks}},
		{lone, []string{waitReplica}}, {busy, []string{waitReplica}},
	} {
		l := &zoneLoad{name: fmt.Sprintf("%s, %s with %s", row.like.name, valkey9.name, strings.Join(row.waits, " and ")), other: s, paced: row.like.paced}
		if l.clients, err = b.setters(ctx, s, len(l.clients), row.waits...); err != nil {
			return nil, err
		}
		loads = append(loads, l)
	}
	return loads, nil
}
