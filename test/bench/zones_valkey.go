package main

import (
	"context"
	"crypto/rand"
	"fmt"
	"net"
	"slices"

	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/testenv"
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

// startZonedValkey starts a primary and two replicas, each on its own host. Clients and replicas use TLS and a password.
func startZonedValkey(tb testenv.TB, network *cluster.Network) *server {
	const port = "6379"
	files := testenv.NewTLS(tb)
	s := &server{name: valkey9.name, login: login{tls: clientTLS(files.Client().RootCAs, "localhost"), password: rand.Text()}}
	args := slices.Concat(durable, []string{
		"--port", "0", "--tls-port", port, "--save", "", "--requirepass", s.login.password, "--primaryauth", s.login.password,
		"--tls-cert-file", files.CertFile, "--tls-key-file", files.KeyFile, "--tls-ca-cert-file", files.CAFile,
		"--tls-auth-clients", "no", "--tls-replication", "yes", "--repl-diskless-sync-delay", "0",
	})
	for zone := range zoneCount {
		host := network.NewHost()
		addr := net.JoinHostPort(host.Address, port)
		p := testenv.Start(tb, host.Command(testenv.Tool(tb, string(valkey9.build)), append([]string{"--dir", tb.TempDir()}, args...)...))
		if zone == 0 {
			s.addr, s.front, args = addr, p, append(args, "--replicaof", host.Address, port)
			waitWritable(tb, s)
			continue
		}
		s.rest = append(s.rest, p)
		testenv.Eventually(tb, ready, "Valkey's replica has its append-only file", func(ctx context.Context) error {
			info, err := s.login.info(ctx, addr)
			if err == nil && (info["master_link_status"] != "up" || info["aof_enabled"] != "1" || info["aof_rewrite_in_progress"] != "0") {
				err = fmt.Errorf("INFO has %v", info)
			}
			return err
		})
	}
	return s
}
