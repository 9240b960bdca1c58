package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/server/member"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// A build is a redoubt binary, and its name in the report.
type build struct{ name, program string }

// currentBuild names the binary that is measured, as opposed to a baseline.
const currentBuild = "Redoubt"

func (c config) builds() []build {
	if c.baseline == "" {
		return []build{{currentBuild, c.redoubt}}
	}
	return []build{{currentBuild, c.redoubt}, {"Baseline", c.baseline}}
}

// installation is one or three `redoubt server`s with a cluster, set up as the manual does.
type installation struct {
	server   // through the printed URL
	tb       testenv.TB
	program  string
	machines []*cluster.Machine
}

// startStore starts an S3 server that bypasses the page cache. Otherwise, etcd's syncs would wait for its writeback.
func startStore(tb testenv.TB) *stores.S3 { return stores.StartVersityGW(tb, "--enable-odirect") }

// installOn installs each server on a new host.
func (b build) installOn(tb testenv.TB, network *cluster.Network, store *stores.S3, servers int, initFlags ...string) *installation {
	store.Endpoint = "http://" + network.Expose(strings.TrimPrefix(store.Endpoint, "http://")).String()
	var machines []*cluster.Machine
	for _, name := range []string{"a", "b", "c"}[:servers] {
		machines = append(machines, network.NewMachine(name, b.program))
	}
	return b.install(tb, store, machines, initFlags...)
}

func (b build) install(tb testenv.TB, store *stores.S3, machines []*cluster.Machine, initFlags ...string) *installation {
	first := machines[0]
	first.Start(first.InitArgs(store, initFlags...)...).AwaitReady()
	in := &installation{server: server{name: b.name, front: first.Process, supervises: true}, tb: tb, program: b.program, machines: machines}
	for _, m := range machines[1:] {
		in.rest = append(in.rest, m.Start(first.JoinArgs()...).AwaitReady().Process)
	}
	created := first.Run(0, "cluster", "create", clusterName, "--num-replicas-per-shard", fmt.Sprint(min(1, len(machines)-1)), "--wait")
	url, err := redis.ParseURL(regexp.MustCompile(`rediss://\S+`).FindString(created))
	check(tb, err)
	var shown wire.Resource[spec.Cluster]
	var status spec.ClusterStatus
	check(tb, json.Unmarshal([]byte(first.Run(0, "cluster", "show", clusterName, "--json")), &shown))
	check(tb, json.Unmarshal(shown.Status, &status))
	ca, caFile := []byte(status.CACertificate), filepath.Join(tb.TempDir(), "ca.pem")
	check(tb, os.WriteFile(caFile, ca, 0o600))
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(ca)
	in.addr, in.login = url.Addr, login{tls: clientTLS(roots, ""), caFile: caFile, user: url.Username, password: url.Password}
	waitWritable(tb, &in.server)
	return in
}

// clientTLS offers one key exchange, so that a handshake is the same work for every server. It resumes no session.
func clientTLS(roots *x509.CertPool, serverName string) *tls.Config {
	return &tls.Config{RootCAs: roots, ServerName: serverName, CurvePreferences: []tls.CurveID{tls.X25519}}
}

// endpointOn is the URL's address, with the host of the given server.
func (in *installation) endpointOn(m *cluster.Machine) string {
	if m.Host == nil {
		return in.addr
	}
	_, port, err := net.SplitHostPort(in.addr)
	check(in.tb, err)
	return net.JoinHostPort(m.Host.Address, port)
}

// startSidecar starts a relay as `redoubt cluster connection` prints it. Its clients use no TLS.
func (in *installation) startSidecar() *server {
	var endpoints []string
	for _, m := range in.machines {
		endpoints = append(endpoints, in.endpointOn(m))
	}
	target := in.server
	target.addr = strings.Join(endpoints, ",")
	target.login = login{user: in.login.user, password: in.login.password}
	s := startRelay(in.tb, in.program, &target, "--node-ca", in.login.caFile)
	s.name, s.supervises = in.name+", sidecar", true
	return s
}

// layout returns the servers of the primary and of etcd's leader.
func (in *installation) layout(ctx context.Context) (primary, leader *cluster.Machine, err error) {
	info, err := in.login.info(ctx, in.addr)
	if err != nil {
		return nil, nil, err
	}
	for _, m := range in.machines {
		page, err := member.MetricsPage(ctx, m.Dir)
		if err != nil {
			return nil, nil, err
		}
		if strings.Contains(page, "\netcd_server_is_leader 1") {
			leader = m
		}
		if m.Name == info["availability_zone"] {
			primary = m
		}
	}
	if primary == nil || leader == nil {
		return nil, nil, errors.New("there is no primary, or etcd has no leader")
	}
	return primary, leader, nil
}

// arrange waits for the replica, and puts etcd's leader and the clients on the primary's server, which it returns.
// A primary follows the leader by itself, but only after a delay, and not after a planned failover.
func (in *installation) arrange() (primary *cluster.Machine) {
	testenv.Eventually(in.tb, cluster.Patience, "the primary has a replica, and its server leads etcd", func(ctx context.Context) (err error) {
		write := load{addr: in.addr, login: in.login, clients: 1, pipeline: 1, requests: 1, writes: allWrites, keys: 1, wait: 1}
		if _, err := write.run(ctx); err != nil {
			return err
		}
		var leader *cluster.Machine
		if primary, leader, err = in.layout(ctx); err != nil || primary == leader {
			return err
		}
		etcd, err := member.Dial(leader.Dir, leader.State().Self.ClientURL())
		if err != nil {
			return err
		}
		defer etcd.Close()
		next, _ := leader.State().View.MemberOf(primary.State().Self)
		_, err = etcd.MoveLeader(ctx, next.ID)
		return errors.Join(err, fmt.Errorf("%s led etcd", leader.Name))
	})
	in.addr = in.endpointOn(primary)
	return primary
}

// after returns the next server.
func (in *installation) after(m *cluster.Machine) *cluster.Machine {
	return in.machines[(slices.Index(in.machines, m)+1)%len(in.machines)]
}
