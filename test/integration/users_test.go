package integration

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net/url"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// setUser makes somebody a user of the cluster; no rules: removes it.
func (c *testCluster) setUser(name, rules string) {
	c.t.Helper()
	key := "/redoubt/" + clusterName + "/users/" + name
	var err error
	if rules == "" {
		_, err = c.Client.Delete(c.t.Context(), key)
	} else {
		_, err = c.Client.Put(c.t.Context(), key, fmt.Sprintf(`{"rules":%q}`, rules))
	}
	must(c.t, err)
}

func withPassword(p string) string { return fmt.Sprintf("on #%x ", sha256.Sum256([]byte(p))) }

// login asks a node, on a connection of its own.
func login(ctx context.Context, m *cluster.Node, user, password string) error {
	db := dial(m.Addr)
	defer db.Close()
	return db.Do(ctx, "AUTH", user, password).Err()
}

// TestManagedUsers: users of the cluster are the same on its nodes within a second of being
// changed; while etcd is away the nodes keep them, and afterwards take over what has
// happened meanwhile, also when etcd was compacted in between.
func TestManagedUsers(t *testing.T) {
	t.Parallel()
	etcd := stores.StartEtcd(t, 1, stores.EtcdOptions{})
	u, err := url.Parse(etcd.Endpoints()[0])
	must(t, err)
	link := testenv.NewProxy(t, u.Host)
	c := newCluster(t, etcd, stores.StartVersityGW(t), cluster.Plain)
	c.setUser("default", "on nopass +@all ~* &*") // for AwaitServing and its like
	o := cluster.NodeOptions{EtcdURLs: []string{"http://" + link.Addr()}, Flags: []string{"--managed-users", "--lease-ttl", "1s"}}
	c.AddNodes(2, o)
	everywhere := func(within time.Duration, user, password string, letIn bool) {
		t.Helper()
		for _, m := range c.Nodes {
			testenv.Eventually(t, within, fmt.Sprintf("%s to let %s in: %v", m.ID, user, letIn), func(ctx context.Context) error {
				err := login(ctx, m, user, password)
				if letIn == (err == nil) {
					return nil
				}
				return errors.Join(errors.New("not yet"), err)
			})
		}
	}
	const soon = time.Second
	c.setUser("a", withPassword("one")+"~* +@all")
	everywhere(soon, "a", "one", true)
	c.setUser("a", withPassword("two")+"~* +@all")
	everywhere(soon, "a", "one", false)
	everywhere(soon, "a", "two", true)

	link.Cut()
	c.setUser("a", "")
	c.setUser("b", withPassword("three")+"~* +@all")
	resp, err := c.Client.Put(t.Context(), "/unrelated", "x")
	must(t, err)
	_, err = c.Client.Compact(t.Context(), resp.Header.Revision)
	must(t, err)
	// Until the primary has lost its lease and longer.
	for began := time.Now(); time.Since(began) < 3*time.Second; {
		for _, m := range c.Nodes {
			// A connection of a primary whose lease ends at this very moment is cut.
			if err := login(t.Context(), m, "a", "two"); err != nil && !errors.Is(err, io.EOF) {
				t.Fatal(err)
			}
			if login(t.Context(), m, "b", "three") == nil {
				t.Fatalf("%s knows what it cannot", m.ID)
			}
		}
	}
	link.Heal()
	everywhere(30*time.Second, "a", "two", false)
	everywhere(soon, "b", "three", true)

	// A node that starts again begins with the users of the cluster.
	c.Nodes[1].Kill()
	c.Nodes[1].Restart()
	c.AwaitServing(c.Nodes[1])
	everywhere(soon, "b", "three", true)
	everywhere(soon, "a", "two", false)
}
