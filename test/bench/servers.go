package main

import (
	"context"
	"net"
	"path/filepath"
	"strconv"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/resp/respreply"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// Names of Redoubt's servers in the report.
const (
	redoubtOne = "redoubt, 1 etcd member"
	redoubtTri = "redoubt, 3 etcd members"

	redoubtDirect    = "redoubt, at the primary of 2 nodes"
	redoubtForwarded = "redoubt, through the replica's primary port"
)

// server is one of those compared.
type server struct {
	name    string
	addr    string             // answers clients
	front   *testenv.Process   // the process at addr
	rest    []*testenv.Process // others that serve it
	metrics string             // where a Redoubt node's metrics are, "" for a reference server
	wait    int                // replicas that its writes wait for, by WAIT

	tlsAddr, caFile string // "": it does not serve TLS

	login      login // at addr
	supervises bool  // its processes start others, which count too
}

// cpu returns the processor time used so far by the front process and by all.
func (s *server) cpu() (front, all time.Duration, err error) {
	if s.supervises {
		tree, err := s.processes()
		for _, p := range tree {
			all += p.cpu
		}
		return all, all, err
	}
	front, err = s.front.CPU()
	if err != nil {
		return 0, 0, err
	}
	all = front
	for _, p := range s.rest {
		v, err := p.CPU()
		if err != nil {
			return 0, 0, err
		}
		all += v
	}
	return front, all, nil
}

// ready bounds the time until a server takes a write.
const ready = 60 * time.Second

// clusterName is that of every cluster of nodes.
const clusterName = "bench"

func startRedoubtDev(tb testenv.TB, bin string, withTLS bool) *server {
	port := func() string { return strconv.Itoa(testenv.FreePort(tb)) }
	d := cluster.NewSingleNodeDev(tb, bin, "--metrics-port", port(), "--lease-ttl", etcdfence.DefaultLeaseTTL.String())
	s := &server{name: redoubtOne, addr: d.Addr}
	if withTLS {
		secure := port()
		d.Args = append(d.Args, "--tls", "--tls-port", secure)
		s.tlsAddr, s.caFile = net.JoinHostPort("127.0.0.1", secure), filepath.Join(d.Dir, "tls", "ca.crt")
	}
	s.front = d.Start().Process
	waitWritable(tb, s)
	return s
}

// startRedoubtPair starts a primary and a replica. It returns the primary's own port, and the replica's primary port.
func startRedoubtPair(tb testenv.TB, bin string, etcd *stores.Etcd, flags []string) []*server {
	store, port := stores.StartVersityGW(tb), testenv.FreeAddr(tb)
	flags = append([]string{"--lease-ttl", "30s"}, flags...) // the roles have to stay, however busy the machine is
	direct := startRedoubtNodeOn(tb, bin, etcd, store, flags...)
	command, _, _ := nodeCommand(tb, bin, etcd, store, append(flags, "--node-id", "bench-1", "--primary-listen", port)...)
	forwarded := &server{name: redoubtForwarded, addr: port, front: testenv.Start(tb, command), rest: append([]*testenv.Process{direct.front}, direct.rest...)}
	direct.name, direct.rest = redoubtDirect, append(direct.rest, forwarded.front)
	waitWritable(tb, forwarded)
	return []*server{direct, forwarded}
}

// startRedoubtNode starts one node on an etcd cluster and an S3 server. The S3
// server's work is not counted: in production it is somebody else's machine.
func startRedoubtNode(tb testenv.TB, bin string, etcd *stores.Etcd, more ...string) *server {
	return startRedoubtNodeOn(tb, bin, etcd, stores.StartVersityGW(tb), more...)
}

// startRedoubtNodeOn is startRedoubtNode with an S3 server of the caller's.
func startRedoubtNodeOn(tb testenv.TB, bin string, etcd *stores.Etcd, store *stores.S3, more ...string) *server {
	command, addr, metrics := nodeCommand(tb, bin, etcd, store, more...)
	p := testenv.Start(tb, command)
	s := &server{name: redoubtTri, addr: addr, front: p, metrics: "http://" + metrics + "/metrics"}
	for i := range etcd.Endpoints() {
		s.rest = append(s.rest, etcd.Process(i))
	}
	waitWritable(tb, s)
	return s
}

// nodeCommand starts a node that is reached, and measured, at the addresses.
func nodeCommand(tb testenv.TB, bin string, etcd *stores.Etcd, store *stores.S3, more ...string) (c testenv.Command, addr, metrics string) {
	return nodeCommandAt(tb, bin, etcd.Endpoints(), store, more...)
}

// nodeCommandAt is nodeCommand with the URLs of etcd's members.
func nodeCommandAt(tb testenv.TB, bin string, etcd []string, store *stores.S3, more ...string) (c testenv.Command, addr, metrics string) {
	metrics = testenv.FreeAddr(tb)
	n := cluster.NewTarget(tb, bin, clusterName, etcd, store, cluster.Bare).NewNode(tb, cluster.NodeOptions{
		ID: "bench-0", AZ: "az-a", Flags: append([]string{"--metrics-listen", metrics, "--log-level", "warn"}, more...),
		Lease: etcdfence.DefaultLeaseTTL, // results are for default settings
	})
	return n.Command, n.Addr, metrics
}

// targetOf is the cluster of nodeCommand.
func targetOf(tb testenv.TB, bin string, etcd *stores.Etcd, store *stores.S3) cluster.Target {
	return cluster.NewTarget(tb, bin, clusterName, etcd.Endpoints(), store, cluster.Bare)
}

func waitWritable(tb testenv.TB, s *server) {
	testenv.Eventually(tb, ready, s.name+" takes a write", func(ctx context.Context) error {
		if !s.front.Running() {
			tb.Fatalf("%s ended:\n%s", s.name, s.front.Log())
		}
		return s.login.probeWrite(ctx, s.addr)
	})
}

func probeWrite(ctx context.Context, addr string) error { return login{}.probeWrite(ctx, addr) }

func (l login) probeWrite(ctx context.Context, addr string) error {
	_, err := l.do(ctx, addr, "SET", "ready", "1")
	return err
}

// do sends one command on a connection of its own. An error reply is an error.
func do(ctx context.Context, addr, name string, args ...string) (respreply.Reply, error) {
	return login{}.do(ctx, addr, name, args...)
}

func (l login) do(ctx context.Context, addr, name string, args ...string) (respreply.Reply, error) {
	ctx, cancel := context.WithTimeout(ctx, ready)
	defer cancel()
	conn, err := l.dial(ctx, addr)
	if err != nil {
		return respreply.Reply{}, err
	}
	defer conn.Close()
	deadline, _ := ctx.Deadline()
	if err := conn.SetDeadline(deadline); err != nil {
		return respreply.Reply{}, err
	}
	list := make([][]byte, len(args))
	for i, arg := range args {
		list[i] = []byte(arg)
	}
	if _, err := conn.Write(appendCommand(nil, name, list...)); err != nil {
		return respreply.Reply{}, err
	}
	return readReply(respreply.NewReader(conn))
}
