package node

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/internal/crypto/tlsfiles"
	"github.com/redoubtdb/redoubt/node/server"
	"github.com/redoubtdb/redoubt/relay/channel"
	"github.com/redoubtdb/redoubt/relay/discovery"
	"github.com/redoubtdb/redoubt/relay/endpoint"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// startSidecar runs a sidecar until the test ends. files is nil for plain ports.
func startSidecar(t *testing.T, files *tlsfiles.Client, nodes ...string) *endpoint.Sidecar {
	t.Helper()
	s, err := endpoint.OpenSidecar(endpoint.SidecarConfig{Listen: "127.0.0.1:0", Nodes: nodes, NodeTLS: files})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	return s
}

// awaitRefusal waits until a new sidecar reports why it cannot use a node.
func awaitRefusal(t *testing.T, files *tlsfiles.Client, addr, want string) {
	t.Helper()
	s := startSidecar(t, files, addr)
	defer s.Close()
	testenv.Eventually(t, testenv.Patience, "the sidecar to report: "+want, func(context.Context) error {
		if err := s.Healthy(); err == nil {
			t.Errorf("the sidecar is accepted, want %q", want)
		} else if !strings.Contains(err.Error(), want) {
			return err
		}
		return nil
	})
}

// accepting passes each connection of a new port to serve, until the test ends.
func accepting(t *testing.T, serve func(net.Conn)) string {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var wg sync.WaitGroup
	t.Cleanup(func() { ln.Close(); wg.Wait() })
	wg.Go(func() {
		for nc, err := ln.Accept(); err == nil; nc, err = ln.Accept() {
			serve(nc)
		}
	})
	return ln.Addr().String()
}

// The primary commits a write and falls silent. Later, the only node that the sidecar was given is replaced.
func TestSidecarOutlivesItsNodes(t *testing.T) {
	t.Parallel()
	addr := testenv.FreeAddr(t)
	network := testenv.NewProxy(t, addr)
	first := startNode(t, func(c *Config) { c.Listen, c.Announce, c.RequirePass = addr, network.Addr(), "pw" })
	cfg := first.cfg
	cfg.NodeID, cfg.Listen, cfg.Announce, cfg.Metrics = "n2", "127.0.0.1:0", "", nil
	second, stopSecond := beginNode(t, cfg)
	ready := func(primary, replica *Node) {
		awaitTrue(t, "a replica", func() bool {
			return canTakeOver(primary.replicas(), replica.cfg.NodeID)
		})
	}
	ready(first, second)
	c, direct := commandtest.Whisper(t, startSidecar(t, nil, second.Addr()).Addr()), dial(t, first)
	for _, c := range []*commandtest.Talker{c, direct} {
		c.Expect([2]string{"GET n", "-NOAUTH Authentication required."}, [2]string{"AUTH pw", "+OK"}, [2]string{"SELECT 3", "+OK"})
	}

	network.Blackhole(testenv.Down)
	c.Send("INCR n")
	awaitTrue(t, "the write to commit", func() bool { return direct.Get("GET n") == "1" })
	failOver(t, first, second)
	if got := c.Line(); got != ":1" {
		t.Fatalf("the write whose reply was lost: %s", got)
	}
	network.Cut()

	cfg.NodeID = "n3"
	third := runNode(t, cfg)
	ready(second, third)
	c.Expect([2]string{"MULTI", "+OK"}, [2]string{"INCR n", "+QUEUED"})
	failOver(t, second, third)
	if got := c.Get("EXEC"); got != "[:2]" {
		t.Fatalf("EXEC after a planned failover: %s", got)
	}
	stopSecond()
	c.Expect([2]string{"INCR n", ":3"})
}

func TestSidecarOverTLS(t *testing.T) {
	t.Parallel()
	certs, others := newCerts(t), newCerts(t)
	first, second := relayed(t, func(c *Config) { c.TLS = certs.config("yes") })
	trusting := &tlsfiles.Client{CAFile: certs.path("ca.crt")}
	good, wrongCA, wrongCert := *trusting, tlsfiles.Client{CAFile: others.path("ca.crt")}, *trusting
	good.CertFile, good.KeyFile = certs.issue("app")
	wrongCA.CertFile, wrongCA.KeyFile = good.CertFile, good.KeyFile
	wrongCert.CertFile, wrongCert.KeyFile = others.issue("app")

	for _, addr := range []string{first.TLSAddr(), primaryPort(first)} {
		awaitRefusal(t, &wrongCA, addr, "did not sign the server's certificate")
		awaitRefusal(t, trusting, addr, "requires a client certificate")
		awaitRefusal(t, &wrongCert, addr, "refuses the certificate")
		awaitRefusal(t, nil, addr, "requires TLS")
	}
	awaitRefusal(t, &good, first.Addr(), "give the node's TLS port")
	if _, err := (discovery.Dialer{TLS: &good, ServerName: "other"}).DialForLoop(t.Context(), first.TLSAddr(), ""); !errors.As(err, new(x509.HostnameError)) {
		t.Errorf("a certificate for another name: %v", err)
	}

	c := commandtest.Talk(t, startSidecar(t, &good, primaryPort(second)).Addr())
	c.Expect([2]string{"INCR n", ":1"})
	failOver(t, first, second)
	c.Expect([2]string{"INCR n", ":2"}, [2]string{"CLIENT ID", ":" + c.ID})
}

func TestSidecarAtAnEndpoint(t *testing.T) {
	t.Parallel()
	first, second := relayed(t, func(*Config) {})
	h, primary, readers := holding(t, first.cfg.Cluster, nil)
	awaitRefusal(t, &tlsfiles.Client{}, primary, "does not use TLS")
	allow := func(value string) {
		for _, n := range []*Node{first, second} {
			talk(t, n).Expect([2]string{"CONFIG SET sidecar-relays " + value, "+OK"})
		}
	}
	allow("no")
	awaitRefusal(t, nil, primary, "set sidecar-relays to yes")
	allow("yes")
	commandtest.Talk(t, startSidecar(t, nil, readers).Addr()).Expect([2]string{"INCR n", ":1"})
	c := commandtest.Talk(t, startSidecar(t, nil, primary).Addr())
	c.Expect([2]string{"INCR n", ":2"})

	port := testenv.FreePort(t)
	h.Hold([]endpoint.Cluster{{Name: first.cfg.Cluster, ClusterPort: port}}) // the sidecar no longer needs its seed
	failOver(t, first, second)
	c.Expect([2]string{"INCR n", ":3"}, [2]string{"CLIENT ID", ":" + c.ID})
	awaitRefusal(t, nil, fmt.Sprint("127.0.0.1:", port), "cluster mode")
}

// remote is a connection that seems to come from another machine.
type remote struct{ net.Conn }

func (remote) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.IPv4(192, 0, 2, 1), Port: 1} }

func TestSidecarIsRefusedLikeAClient(t *testing.T) {
	t.Parallel()
	certs := newCerts(t)
	files := &tlsfiles.Client{CAFile: certs.path("ca.crt")}
	n := startNode(t, func(c *Config) { c.TLS, c.ClusterListen = certs.config("no"), "127.0.0.1:0" })
	awaitRefusal(t, nil, n.ClusterAddr(), "cluster mode")
	awaitRefusal(t, nil, accepting(t, func(nc net.Conn) { n.server.Serve(remote{nc}, server.Arrival{}) }), "is in protected mode")
	awaitRefusal(t, files, accepting(t, func(nc net.Conn) { n.server.Handshake(remote{nc}); nc.Close() }), "running in protected mode")

	talk(t, n).Expect([2]string{"CONFIG SET maxclients 1", "+OK"})
	awaitRefusal(t, nil, n.Addr(), "max number of clients")
	awaitRefusal(t, files, n.TLSAddr(), "max number of clients")

	// These servers complete a handshake, but do not select the ALPN name of sidecars.
	other := func(config *tls.Config) string {
		return accepting(t, func(nc net.Conn) { tls.Server(nc, config).Handshake(); nc.Close() })
	}
	awaitRefusal(t, nil, other(n.identity.Accepting(func(string) bool { return false })), "does not accept this relay")
	awaitRefusal(t, nil, accepting(t, func(nc net.Conn) { nc.Close() }), "closed the connection")
	awaitRefusal(t, files, other(&tls.Config{Certificates: n.listening.Files.Config().Certificates}), "does not accept this relay")
}

func TestSidecarsCanBeDisabled(t *testing.T) {
	t.Parallel()
	const why = "set sidecar-relays to yes"
	certs := newCerts(t)
	files := &tlsfiles.Client{CAFile: certs.path("ca.crt")}
	n := startNode(t, func(c *Config) { c.TLS, c.PrimaryListen, c.SidecarRelays = certs.config("no"), "127.0.0.1:0", "no" })
	awaitRefusal(t, nil, n.Addr(), why)
	awaitRefusal(t, files, n.TLSAddr(), why)
	awaitRefusal(t, files, primaryPort(n), why)

	admin, s := talk(t, n), startSidecar(t, nil, n.Addr())
	admin.Expect([2]string{"CONFIG SET sidecar-relays yes", "+OK"})
	awaitTrue(t, "the sidecar to be accepted", func() bool { return s.Healthy() == nil })
	commandtest.Talk(t, s.Addr()).Expect([2]string{"INCR n", ":1"})

	admin.Expect([2]string{"CONFIG SET sidecar-relays no", "+OK"})
	awaitTrue(t, "the open watch to end", func() bool {
		err := s.Healthy()
		return err != nil && strings.Contains(err.Error(), why)
	})
}

func TestParameterGroupDisablesSidecarsFromTheStart(t *testing.T) {
	t.Parallel()
	first := startNode(t, func(c *Config) { c.ManagedParameters = true })
	s := startSidecar(t, nil, first.Addr())
	awaitTrue(t, "the sidecar to be accepted", func() bool { return s.Healthy() == nil })
	if _, err := etcd.Put(t.Context(), "/redoubt/"+first.cfg.Cluster+"/parameters/sidecar-relays", `{"value":"no"}`); err != nil {
		t.Fatal(err)
	}
	awaitTrue(t, "the sidecar to be refused", func() bool { return s.Healthy() != nil })

	cfg := first.cfg
	cfg.NodeID, cfg.Metrics = "n2", nil
	second, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	if v := sidecarView(second, server.Watch{OwnPort: true}); v.Cluster.Name != "" || len(v.Nodes) > 0 {
		t.Errorf("before it has read its parameters, the node discloses %+v", v)
	}
	runUntilStop(t, second)
	awaitRefusal(t, nil, second.Addr(), "set sidecar-relays to yes")
}

func TestSidecarIsNotTrusted(t *testing.T) {
	t.Parallel()
	first, second := relayed(t, nil)
	var admin *commandtest.Talker
	for _, n := range []*Node{first, second} {
		admin = talk(t, n)
		admin.Expect([2]string{"ACL SETUSER app on >pw +@all", "+OK"}, [2]string{"ACL SETUSER default resetpass >other", "+OK"})
	}
	r := fakeRelay{t: t}
	open := func(n *Node, p channel.Passed) (net.Conn, error) {
		nc, err := channel.DialAsSidecar(t.Context(), n.Addr(), nil)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { nc.Close() })
		nc.SetDeadline(time.Now().Add(testenv.Patience))
		if p.Client, p.Local = "192.0.2.1:1", "192.0.2.1:2"; p.Epoch == 0 {
			p.Epoch = n.leading.Load().term.Epoch()
		}
		return nc, channel.Pass(nc, p)
	}
	send := func(n *Node, p channel.Passed, request string) *channel.Frames {
		nc, err := open(n, p)
		if err != nil {
			t.Fatalf("%+v: %v", p, err)
		}
		io.WriteString(nc, request+"\r\n") // the node may have closed the connection
		return channel.NewFrames(nc)
	}

	for _, p := range []channel.Passed{{Tool: true}, {Import: true}, {Observe: true}, {Search: true}, {Feed: true}, {Messages: 1}, {Cluster: true}} {
		if got := r.next(send(first, p, "GET k")); !strings.HasPrefix(got, "-NOAUTH") {
			t.Errorf("%+v: %q", p, got)
		}
		p.Epoch = channel.NoTerm
		if _, err := open(first, p); !errors.Is(err, channel.ErrRefused) {
			t.Errorf("%+v: %v", p, err)
		}
	}
	if _, err := open(first, channel.Passed{Actor: strings.Repeat("x", 2*channel.MaxSidecarState)}); err == nil {
		t.Error("a hello may be larger than a command before the login")
	}

	frames := send(first, channel.Passed{}, "AUTH app pw")
	if got := r.next(frames); got != "+OK\r\n" {
		t.Fatalf("AUTH: %q", got)
	}
	failOver(t, first, second)
	issued := r.next(frames)
	info := func(state string) string {
		return r.next(send(second, channel.Passed{State: []byte(state)}, "CLIENT INFO"))
	}
	if got := info(issued); !strings.Contains(got, " user=app ") || !strings.Contains(got, " addr=127.0.0.1:") || !strings.Contains(got, " laddr="+second.Addr()) {
		t.Errorf("the state %s continues as %q", issued, got)
	}
	for _, state := range []string{
		`{"version":1,"proto":2,"no_evict":true}`,
		strings.Replace(issued, `"proto":2`, `"proto":2,"db":1`, 1),
		issued[len(`{"sealed":`):strings.LastIndex(issued, `,"issued"`)],
	} {
		if got := info(state); got != "" {
			t.Errorf("the state %s continues: %q", state, got)
		}
	}
	admin.Expect([2]string{"ACL SETUSER app resetpass >new", "+OK"})
	if got := info(issued); got != "" {
		t.Errorf("the session continues with an old password: %q", got)
	}
}
