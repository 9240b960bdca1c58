package node

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/relay/channel"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// fakeRelay is a registered relay whose requests the test writes.
type fakeRelay struct {
	*channel.Identity
	t *testing.T
}

func newFakeRelay(t *testing.T, id string, nodes ...*Node) fakeRelay {
	t.Helper()
	identity, err := channel.NewIdentity()
	if err != nil {
		t.Fatal(err)
	}
	reg, err := nodes[0].shard.RegisterRelay(t.Context(), etcdfence.NodeInfo{ID: id, Key: identity.Key()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { reg.Close() })
	r := fakeRelay{identity, t}
	for _, n := range nodes {
		testenv.Eventually(t, testenv.Patience, "the node to know the relay", func(context.Context) error {
			_, err := r.open(n, channel.Passed{Reader: true})
			return err
		})
	}
	return r
}

func (r fakeRelay) open(n *Node, p channel.Passed) (net.Conn, error) {
	nc, err := r.Dial(r.t.Context(), n.Addr(), n.identity.Key())
	if err != nil {
		return nil, err
	}
	r.t.Cleanup(func() { nc.Close() })
	nc.SetDeadline(time.Now().Add(testenv.Patience))
	if p.Local = "127.0.0.1:1"; p.Client == "" {
		p.Client = "127.0.0.1:5000"
	}
	return nc, channel.Pass(nc, p)
}

// forward sends a request for a client.
func (r fakeRelay) forward(n *Node, p channel.Passed, request string) *channel.Frames {
	r.t.Helper()
	nc, err := r.open(n, p)
	if err != nil {
		r.t.Fatal(err)
	}
	io.WriteString(nc, request+"\r\n") // the node may have closed the connection
	return channel.NewFrames(nc)
}

// next returns the content of the next frame, or "" if the node has closed the connection.
func (r fakeRelay) next(frames *channel.Frames) string {
	r.t.Helper()
	_, content, _, err := frames.Next()
	if errors.Is(err, os.ErrDeadlineExceeded) {
		r.t.Fatal(err)
	}
	if err != nil {
		return ""
	}
	b, _ := io.ReadAll(content)
	return string(b)
}

func (r fakeRelay) whoami(n *Node, p channel.Passed) string {
	r.t.Helper()
	return r.next(r.forward(n, p, "ACL WHOAMI"))
}

func failOver(t *testing.T, from, to *Node) {
	t.Helper()
	if err := from.shard.RequestHandover(t.Context(), etcdfence.Handover{To: to.cfg.NodeID}); err != nil {
		t.Fatal(err)
	}
	awaitTrue(t, "the next term", func() bool { return to.leads(0) && !to.server.Moving() })
}

func TestRelayCannotForgeLogins(t *testing.T) {
	t.Parallel()
	first, second := relayed(t, nil)
	for _, n := range []*Node{first, second} {
		talk(t, n).Expect([2]string{"ACL SETUSER app on >pw +@all", "+OK"}, [2]string{"ACL SETUSER admin on >pw +@all ~*", "+OK"},
			[2]string{"ACL SETUSER default resetpass >other", "+OK"})
	}
	r, other := newFakeRelay(t, "r1", first, second), newFakeRelay(t, "r2", second)
	frames := r.forward(first, channel.Passed{}, "AUTH app pw")
	if got := r.next(frames); got != "+OK\r\n" {
		t.Fatalf("AUTH: %q", got)
	}
	epoch := first.leading.Load().term.Epoch()
	failOver(t, first, second)
	issued := r.next(frames)
	if got := r.whoami(second, channel.Passed{State: []byte(issued)}); got != "$3\r\napp\r\n" {
		t.Errorf("the state %s continues as %q", issued, got)
	}

	digest := sha256.Sum256(fmt.Appendf(nil, "%x", sha256.Sum256([]byte("pw"))))
	for name, p := range map[string]channel.Passed{
		"version 0":          {State: []byte(`{"proto":2,"user":"admin"}`)},
		"a negative version": {State: []byte(`{"version":-1,"proto":2,"user":"admin"}`)},
		"version 1":          {State: fmt.Appendf(nil, `{"version":1,"proto":2,"user":"admin","credentials":"%x"}`, digest)},
		"another user":       {State: []byte(strings.Replace(issued, `"app"`, `"admin"`, 1))},
		"another client":     {State: []byte(issued), Client: "127.0.0.1:5001"},
		"a reader":           {State: []byte(issued), Reader: true},
		"no login":           {State: fmt.Appendf(nil, `{"version":1,"proto":2,"subscriptions":{"names":[["Yw=="]],"through":%d}}`, epoch)},
	} {
		if got := r.whoami(second, p); got != "" {
			t.Errorf("%s: the session continues: %q", name, got)
		}
	}
	if got := other.whoami(second, channel.Passed{State: []byte(issued)}); got != "" {
		t.Errorf("another relay: the session continues: %q", got)
	}
	for _, p := range []channel.Passed{{Tool: true}, {Feed: true}, {Messages: second.leading.Load().term.Epoch()}} {
		if _, err := r.open(second, p); !errors.Is(err, channel.ErrRefused) {
			t.Errorf("a relay that requests %+v: %v", p, err)
		}
	}
}

// A login survives failovers on every route.
func TestLoginsFollowThePrimary(t *testing.T) {
	t.Parallel()
	first, second := relayed(t, func(c *Config) { c.RequirePass, c.SentinelListen = "pw", "127.0.0.1:0" })
	_, endpoint, _ := holding(t, first.cfg.Cluster, nil)
	var clients []*commandtest.Talker
	for _, addr := range []string{primaryPort(first), primaryPort(second), endpoint, startSidecar(t, nil, primaryPort(second)).Addr(), first.Addr(), second.Addr()} {
		c := commandtest.Whisper(t, addr)
		c.Expect([2]string{"AUTH pw", "+OK"})
		clients = append(clients, c)
	}
	from := first
	for _, to := range []*Node{second, first, second} {
		waitRole(t, to, RoleReplica)
		failOver(t, from, to)
		for _, c := range clients {
			c.Expect([2]string{"SET k v", "+OK"})
		}
		from = to
	}
}

type stalledTransport struct{}

func (stalledTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	<-r.Context().Done()
	return nil, r.Context().Err()
}

// A node forwards a client that has logged in before the node has reached etcd, even if object storage is unavailable.
func TestStartingNodeProvesLogins(t *testing.T) {
	t.Parallel()
	first := startNode(t, func(c *Config) { c.RequirePass, c.SentinelListen = "pw", "127.0.0.1:0" })
	cfg := first.cfg
	cfg.NodeID, cfg.Metrics, cfg.Store = "n2", nil, testStoreBy(t, stalledTransport{})
	starting, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	c := commandtest.Whisper(t, starting.Addr())
	c.Expect([2]string{"AUTH pw\r\nSET k v", "+OK"})
	runUntilStop(t, starting)
	if got := c.Line(); got != "+OK" {
		t.Errorf("SET: %s", got)
	}
}
