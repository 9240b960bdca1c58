package stores

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/redoubtdb/redoubt/test/testenv"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// TestEtcdPeerLinks breaks etcd's leader off in every way there is, and finds each
// time that the others go on without it and that it knows nothing of that.
func TestEtcdPeerLinks(t *testing.T) {
	e := StartEtcd(t, 3, EtcdOptions{PeerLinks: true})
	members := len(e.Endpoints())
	var each []*clientv3.Client
	for _, url := range e.Endpoints() {
		each = append(each, e.Client(t, url))
	}
	if got := len(e.PeerLinks()); got != members*(members-1) {
		t.Fatalf("%d links between %d members", got, members)
	}
	for from := range members {
		for to := range members {
			if from != to && e.PeerLink(from, to).Links() == 0 {
				t.Errorf("member %d has no connection to member %d", from, to)
			}
		}
	}
	both := func(fn func(*Etcd, int, int)) func(int, int) {
		return func(a, b int) { fn(e, a, b); fn(e, b, a) }
	}
	for i, c := range []struct {
		name  string
		fault func(leader, other int)
	}{
		{"cut", both(func(e *Etcd, a, b int) { e.PeerLink(a, b).Cut() })},
		{"silent", both((*Etcd).DropPeer)},
		{"deaf", func(leader, other int) { e.DropPeer(other, leader) }},
		{"mute", func(leader, other int) { e.DropPeer(leader, other) }},
	} {
		leader := e.Leader()
		others, err := e.Followers(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		for _, other := range others {
			c.fault(leader, other)
		}
		testenv.Eventually(t, testenv.Patience, c.name+": the others have a leader", func(ctx context.Context) error {
			now, err := e.FindLeader(ctx)
			if err == nil && now == leader {
				err = errors.New("it is the old one")
			}
			return err
		})
		value := fmt.Sprint(c.name, i)
		etcdPut(t, each[others[0]], "k", value)
		if got, err := read(t, each[leader], clientv3.WithSerializable()); err != nil || got == value {
			t.Errorf("%s: the old leader holds %q, %v", c.name, got, err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), testenv.QuietPeriod)
		if _, err := each[leader].Put(ctx, "k", "of the minority"); err == nil {
			t.Errorf("%s: the old leader took a put", c.name)
		}
		cancel()
		for _, p := range e.PeerLinks() {
			// What the minority was told must not happen later.
			p.Reset()
			p.Heal()
		}
		e.WaitReady(leader)
		if got, err := read(t, each[leader]); err != nil || got != value {
			t.Errorf("%s: healed, the old leader reads %q, %v", c.name, got, err)
		}
	}
}

func read(t *testing.T, cli *clientv3.Client, opts ...clientv3.OpOption) (string, error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testenv.Patience)
	defer cancel()
	resp, err := cli.Get(ctx, "k", opts...)
	if err != nil || len(resp.Kvs) == 0 {
		return "", err
	}
	return string(resp.Kvs[0].Value), nil
}

func TestEtcdWithoutPeerLinks(t *testing.T) {
	if got := (&Etcd{}).PeerLinks(); len(got) != 0 {
		t.Errorf("%d links", len(got))
	}
}
