package sentinel

import (
	"bufio"
	"crypto/tls"
	"crypto/x509"
	"io"
	"log/slog"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/internal/crypto/pki"
	"github.com/redoubtdb/redoubt/test/bubble"
	"github.com/redoubtdb/redoubt/test/sim/fabric"
	"github.com/redoubtdb/redoubt/test/sim/memnet"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// fake is a node that knows what a test says.
type fake struct {
	mu   sync.Mutex
	v    View
	dead string // id of a primary that has died and was not missed yet
}

func (f *fake) Died(p *Node) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return p.ID == f.dead
}

func (f *fake) View() View {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.v
}

func (f *fake) set(v View) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.v = v
}

var (
	n1 = Node{ID: "n1", Address: "10.0.0.1:6379", TLSAddress: "10.0.0.1:7379", Sentinel: "10.0.0.1:26379"}
	n2 = Node{ID: "n2", Address: "10.0.0.2:6379", TLSAddress: "10.0.0.2:7379", Sentinel: "10.0.0.2:26379", Applied: 5}
	n3 = Node{ID: "n3", Address: "10.0.0.3:6379"}
)

func replica(n Node) Node {
	n.Replica = true
	return n
}

// led is a cluster with a primary and replicas.
func led(p Node, replicas ...Node) View {
	v := View{Primary: &p, Epoch: 7, Nodes: []Node{p}}
	for _, r := range replicas {
		v.Nodes = append(v.Nodes, replica(r))
	}
	return v
}

func start(t *testing.T, v View, change func(*Config)) (*Server, *fake) {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	f := &fake{v: v}
	cfg := Config{Name: "shop", NodeID: "n1", Cluster: f, Listener: ln, Plain: true, Lease: 2 * time.Second,
		Version: "7.2.0", Handshake: 30 * time.Second, Logger: slog.New(slog.DiscardHandler)}
	if change != nil {
		change(&cfg)
	}
	s := Start(cfg)
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	return s, f
}

// expect asks and compares whole replies.
func expect(t *testing.T, c *commandtest.Talker, steps ...[2]string) {
	t.Helper()
	for _, s := range steps {
		if got := c.Get(s[0]); got != s[1] {
			t.Errorf("%s: %q, not %q", s[0], got, s[1])
		}
	}
}

func TestTellsWhoLeads(t *testing.T) {
	s, f := start(t, led(n1, n2, n3), nil)
	c := commandtest.Talk(t, s.Addr())
	expect(t, c,
		[2]string{"SENTINEL GET-MASTER-ADDR-BY-NAME shop", "[10.0.0.1 6379]"},
		[2]string{"SENTINEL GET-MASTER-ADDR-BY-NAME other", "*-1"},
		[2]string{"ROLE", "[sentinel [shop]]"},
		[2]string{"SENTINEL CKQUORUM shop", "+OK 2 usable Sentinels. Quorum and failover authorization can be reached"},
		[2]string{"AUTH secret", "+OK"},
		[2]string{"AUTH app secret", "+OK"},
	)
	if got := c.Get("SENTINEL REPLICAS shop"); !strings.Contains(got, "10.0.0.2:6379") || !strings.Contains(got, "10.0.0.3:6379") {
		t.Errorf("replicas: %s", got)
	}
	if got := c.Get("SENTINEL SENTINELS shop"); !strings.Contains(got, "10.0.0.2 port 26379") || strings.Contains(got, "10.0.0.1") {
		t.Errorf("sentinels: %s", got)
	}
	if got := c.Get("HELLO 2 AUTH app secret SETNAME me"); !strings.Contains(got, "mode sentinel") {
		t.Errorf("hello: %s", got)
	}

	// While nobody leads the last primary is not named.
	f.set(View{Nodes: led(n1, n2).Nodes})
	expect(t, c, [2]string{"SENTINEL GET-MASTER-ADDR-BY-NAME shop", "*-1"})
	for _, ask := range []string{"SENTINEL MASTER shop", "SENTINEL MASTERS", "SENTINEL REPLICAS shop", "INFO"} {
		if got := c.Get(ask); strings.Contains(got, "10.0.0.1") {
			t.Errorf("%s names the last primary: %s", ask, got)
		}
	}
	if got := c.Get("SENTINEL MASTER shop"); !strings.Contains(got, "flags master,s_down,o_down") {
		t.Errorf("no primary: %s", got)
	}
}

// TestTheNextPrimaryIsWaitedFor: who asks while nobody leads, or just after the primary has died, is told
// the next one.
func TestTheNextPrimaryIsWaitedFor(t *testing.T) {
	for what, now := range map[string]View{"nobody leads": {Vacant: true}, "the primary has died": led(n2, n1)} {
		for _, ask := range []string{"SENTINEL GET-MASTER-ADDR-BY-NAME shop", "SENTINEL MASTER shop"} {
			t.Run(what+", "+ask, func(t *testing.T) {
				bubble.Test(t, func(t *testing.T) { testNextPrimaryIsWaitedFor(t, now, ask) })
			})
		}
	}
}

func testNextPrimaryIsWaitedFor(t *testing.T, now View, ask string) {
	var network memnet.Network
	hosts := fabric.New(1)
	t.Cleanup(hosts.Close)
	ln, err := network.Stack(hosts.Host("n3")).Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s, f := start(t, now, func(c *Config) {
		c.Listener.Close() // time would not pass while the server waits on a real socket
		c.NodeID, c.Listener = "n3", ln
		c.Cluster.(*fake).dead = "n2"
	})
	c := commandtest.Dialer{Dial: network.Stack(hosts.Host("client")).DialContext}.Talk(t, s.Addr())

	answer := make(chan string)
	go func() { answer <- c.Get(ask) }()
	select {
	case got := <-answer:
		t.Fatalf("answered without waiting: %s", got)
	case <-time.After(patience / 2):
	}

	f.set(led(n1, n3))
	s.Changed()
	if got := <-answer; !strings.Contains(got, "10.0.0.1") {
		t.Error(got)
	}
}

// TestNothingCanBeChanged: there is nothing by which a client could make others believe in a
// switch, or change anything.
func TestNothingCanBeChanged(t *testing.T) {
	s, _ := start(t, led(n1, n2), nil)
	c := commandtest.Talk(t, s.Addr())
	for _, ask := range []string{
		"PUBLISH +switch-master x", "PUBLISH __sentinel__:hello x", "SHUTDOWN", "CONFIG SET a b", "ACL SETUSER a", "DEBUG SLEEP 1",
		"SENTINEL FAILOVER shop", "SENTINEL MONITOR a 127.0.0.1 1 1", "SENTINEL REMOVE shop", "SENTINEL RESET *",
		"SENTINEL SET shop quorum 1", "SENTINEL CONFIG SET a b", "SENTINEL FLUSHCONFIG", "SENTINEL SIMULATE-FAILURE crash-after-election", "SENTINEL DEBUG",
		"CLIENT KILL ID 1", "CLIENT PAUSE 1",
	} {
		if got := c.Ask(ask); !strings.HasPrefix(got, "-ERR unknown ") {
			t.Errorf("%s: %s", ask, got)
		}
	}
}

// TestSubscribersHearOfASwitch: by name and by pattern, and those who came over TLS hear of
// addresses over TLS. One port serves both.
func TestSubscribersHearOfASwitch(t *testing.T) {
	server, client := certificate(t)
	s, f := start(t, led(n1, n2), func(c *Config) { c.TLS = func() *tls.Config { return server } })
	plain := commandtest.Talk(t, s.Addr())
	expect(t, plain, [2]string{"PSUBSCRIBE [+]switch-*", "[psubscribe [+]switch-* :1]"})
	nc, err := tls.Dial("tcp", s.Addr(), client)
	if err != nil {
		t.Fatal(err)
	}
	defer nc.Close()
	over := bufio.NewReader(nc)
	say := func(request string, lines int) string {
		t.Helper()
		nc.SetDeadline(time.Now().Add(testenv.Patience))
		if _, err := io.WriteString(nc, request); err != nil {
			t.Fatal(err)
		}
		var got strings.Builder
		for range lines {
			line, err := over.ReadString('\n')
			if err != nil {
				t.Fatalf("%q: %v after %q", request, err, got.String())
			}
			got.WriteString(strings.TrimRight(line, "\r\n") + " ")
		}
		return got.String()
	}
	if got := say("SENTINEL GET-MASTER-ADDR-BY-NAME shop\r\n", 5); !strings.Contains(got, "7379") {
		t.Errorf("over TLS: %s", got)
	}
	say("SUBSCRIBE +switch-master\r\n", 6)

	f.set(View{Nodes: led(n1, n2).Nodes})
	s.Changed()
	f.set(led(n2, n3))
	s.Changed()
	if got := plain.Reply(); got != "[pmessage [+]switch-* +switch-master shop 10.0.0.1 6379 10.0.0.2 6379]" {
		t.Errorf("the subscriber was told %s", got)
	}
	if got := say("", 7); !strings.Contains(got, "shop 10.0.0.1 7379 10.0.0.2 7379") {
		t.Errorf("over TLS the subscriber was told %s", got)
	}
	if got := plain.Ask("SENTINEL MYID"); !strings.HasPrefix(got, "-ERR Can't execute 'sentinel|myid'") {
		t.Errorf("while subscribed: %s", got)
	}
	expect(t, plain, [2]string{"PING", "[pong ]"}, [2]string{"PUNSUBSCRIBE", "[punsubscribe [+]switch-* :0]"}, [2]string{"PING", "+PONG"})
}

func certificate(t *testing.T) (server, client *tls.Config) {
	t.Helper()
	ca, err := pki.NewAuthority("test CA", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	issued, err := ca.Issue(pki.Request{Name: "server", IPs: []net.IP{net.IPv4(127, 0, 0, 1)}, Server: true}, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	pair, err := tls.X509KeyPair(issued.CertPEM, issued.KeyPEM)
	if err != nil {
		t.Fatal(err)
	}
	pool := x509.NewCertPool()
	pool.AddCert(ca.Certificate())
	return &tls.Config{Certificates: []tls.Certificate{pair}}, &tls.Config{RootCAs: pool, ServerName: "127.0.0.1"}
}

// TestBounds: on connections, requests, subscriptions and idle time.
func TestBounds(t *testing.T) {
	t.Run("clients", func(t *testing.T) {
		s, _ := start(t, led(n1), func(c *Config) { c.MaxClients = 1 })
		commandtest.Talk(t, s.Addr())
		if got := commandtest.Whisper(t, s.Addr()).Line(); got != "-ERR max number of clients reached" {
			t.Error(got)
		}
	})
	t.Run("requests", func(t *testing.T) {
		s, _ := start(t, led(n1), nil)
		c := commandtest.Talk(t, s.Addr())
		if got := c.Ask("*1000\r\n"); !strings.HasPrefix(got, "-ERR Protocol error") {
			t.Error(got)
		}
		c.Gone()
	})
	t.Run("subscriptions", func(t *testing.T) {
		s, _ := start(t, led(n1), nil)
		c := commandtest.Talk(t, s.Addr())
		for i := range maxSubscriptions {
			c.Get("SUBSCRIBE c" + strings.Repeat("x", i))
		}
		if got := c.Ask("PSUBSCRIBE more"); got != "-ERR too many subscriptions" {
			t.Error(got)
		}
	})
	t.Run("idle", func(t *testing.T) {
		s, _ := start(t, led(n1), func(c *Config) { c.Idle = time.Millisecond })
		commandtest.Whisper(t, s.Addr()).Gone()
	})
}
