package discovery

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/redoubtdb/redoubt/relay"
	"github.com/redoubtdb/redoubt/relay/channel"
	"github.com/redoubtdb/redoubt/test/nameserver"
	"github.com/redoubtdb/redoubt/test/testenv"
)

var shop = Cluster{Name: "shop", ID: "1"}

// Nodes of other versions send this.
func TestViewFormat(t *testing.T) {
	var got View
	err := json.Unmarshal([]byte(`{"cluster":{"name":"shop","id":"1"},"leads":7,"nodes":["a:1"],"forwards":true,"later":true}`), &got)
	if err != nil || !got.equal(View{Cluster: shop, Leads: 7, Nodes: []string{"a:1"}, Forwards: true}) {
		t.Errorf("got %+v, %v", got, err)
	}
}

func TestNext(t *testing.T) {
	says := func(from string, c Cluster, leads int64, nodes ...string) answer {
		return answer{View: View{Cluster: c, Leads: leads, Nodes: nodes}, from: announced(from)}
	}
	namesake, bank := Cluster{"shop", "2", 0}, Cluster{"bank", "3", 0}
	before, seeds := knowledge{cluster: shop, nodes: []address{announced("a"), announced("b")}}, []address{announced("seed")}
	for name, c := range map[string]struct {
		answers []answer
		want    string // the primary, and the watches
	}{
		"all nodes answer":          {[]answer{says("a", shop, 1, "a", "b"), says("b", shop, 0)}, "a: a b"},
		"a deposed primary":         {[]answer{says("a", shop, 1, "a", "b"), says("b", shop, 2)}, "b: a b"},
		"a node is replaced":        {[]answer{says("a", shop, 1, "a", "c")}, "a: a c seed"},
		"no node answers":           {nil, ": a b seed"},
		"a load balancer":           {[]answer{says("seed", shop, 1, "a"), says("a", shop, 1, "a")}, "a: a"},
		"address translation":       {[]answer{says("seed", shop, 1, "a")}, "seed: a seed"},
		"a reused address":          {[]answer{says("a", namesake, 9, "x")}, ": a b seed"},
		"a reused seed":             {[]answer{says("seed", namesake, 9, "x"), says("b", shop, 0)}, ": a b seed"},
		"a recovery":                {[]answer{says("seed", namesake, 9, "x")}, "seed: x seed"},
		"another cluster at a seed": {[]answer{says("seed", bank, 9, "x")}, ": a b seed"},
		"a node that is starting":   {[]answer{says("seed", Cluster{Name: "shop"}, 0, "x")}, ": a b seed"},
	} {
		k := before.next(seeds, c.answers)
		got := ":"
		if k.primary.Leads > 0 {
			got = k.primary.from.dial + got
		}
		for _, a := range k.watched(seeds) {
			got += " " + a.dial
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

// fakeNode serves watches with a view that the test sets.
type fakeNode struct {
	addr    string
	view    atomic.Pointer[View]
	changes relay.Shard
}

func (n *fakeNode) say(leads int64, nodes ...string) {
	n.view.Store(&View{Cluster: shop, Leads: leads, Nodes: nodes})
	n.changes.Wake()
}

func startFakeNode(t *testing.T) *fakeNode {
	id, idErr := channel.NewIdentity()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err := errors.Join(idErr, err); err != nil {
		t.Fatal(err)
	}
	ln = tls.NewListener(ln, channel.OnPlainPort(id.Accepting(nil)))
	n := &fakeNode{addr: ln.Addr().String()}
	n.say(0)
	var wg sync.WaitGroup
	t.Cleanup(func() { ln.Close(); wg.Wait() })
	wg.Go(func() {
		for {
			nc, err := ln.Accept()
			if err != nil {
				return
			}
			wg.Go(func() {
				defer nc.Close()
				if _, err := channel.Receive(nc); err == nil {
					Serve(t.Context(), nc, &n.changes, func() bool { return true }, func() View { return *n.view.Load() })
				}
			})
		}
	})
	return n
}

// The seed's name resolves only later, and the old primary never says that it was deposed.
func TestFinderFollowsTheHighestEpoch(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), testenv.Patience)
	defer cancel()
	a, b := startFakeNode(t), startFakeNode(t)
	a.say(1, a.addr)
	ip, port, _ := net.SplitHostPort(a.addr)
	lookups := 0
	f := Start(Config{Seeds: []string{"db:" + port}, Logger: slog.New(slog.DiscardHandler), Lookup: func(_ context.Context, host string) ([]string, error) {
		if lookups++; lookups == 1 || host != "db" {
			return nil, fmt.Errorf("no such host: %s", host)
		}
		return []string{ip}, nil
	}})
	defer f.Close()
	old, err := f.Primary(ctx, AnyShard)
	if err != nil || old.Addr != a.addr {
		t.Fatalf("got %+v, %v", old, err)
	}
	a.say(1, a.addr, b.addr)
	b.say(2, b.addr)
	if err := old.Over(ctx); err != nil {
		t.Fatal(err)
	}
	if next, err := f.Primary(ctx, AnyShard); err != nil || next.Addr != b.addr || next.Epoch != 2 {
		t.Errorf("got %+v, %v", next, err)
	}
}

func TestFinderStartsWhileANameServerIsSilent(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), testenv.Patience)
	defer cancel()
	n := startFakeNode(t)
	n.say(1, n.addr)
	_, port, _ := net.SplitHostPort(n.addr)
	slow := nameserver.Slow(t, nameserver.SilentFirst)
	f := Start(Config{Seeds: []string{"db.test:" + port}, Logger: slog.New(slog.DiscardHandler), Lookup: slow})
	defer f.Close()
	if _, err := f.Primary(ctx, AnyShard); err != nil {
		t.Error(err)
	}
}
