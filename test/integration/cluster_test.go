package integration

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

const clusterName = "it"

// testCluster adds this suite's checks to a cluster.
type testCluster struct {
	*cluster.Cluster
	t *testing.T
}

// startCluster starts a standalone cluster on three etcd members. Its first node is the primary.
func startCluster(t *testing.T, nodes int, o cluster.NodeOptions, without ...cluster.OptOut) *testCluster {
	t.Helper()
	c := &testCluster{cluster.Start(t, clusterName, 3, without...), t}
	c.AddNodes(nodes, o)
	return c
}

// newCluster is a cluster without nodes.
func newCluster(t *testing.T, etcd *stores.Etcd, s3 *stores.S3, without ...cluster.OptOut) *testCluster {
	return &testCluster{cluster.New(t, clusterName, etcd, s3, without...), t}
}

// talk connects with the cluster's login and TLS, until the end of the test.
func (c *testCluster) talk(addr string) *commandtest.Talker {
	c.t.Helper()
	return commandtest.Dialer{Dial: c.DialContext}.Talk(c.t, addr)
}

// dial connects without a login or TLS.
func dial(addr string) *redis.Client { return redis.NewClient(cluster.ClientOptions(addr)) }

// seeded returns one of the test's independent random streams.
func seeded(t *testing.T, stream int) *rand.Rand {
	return rand.New(rand.NewPCG(testenv.Seed(t, 1), uint64(stream)))
}

// digest is DEBUG DIGEST of a node; of a replica once it has applied seq.
func (c *testCluster) digest(m *cluster.Node, seq uint64) string {
	c.t.Helper()
	db := c.Dial(m.Addr)
	defer db.Close()
	var digest string
	testenv.Eventually(c.t, testenv.Patience, fmt.Sprintf("%s to apply entry %d", m.ID, seq), func(ctx context.Context) error {
		info, err := infoOf(ctx, db)
		if err != nil {
			return err
		}
		if got := info.number("seq_executed"); got < int64(seq) {
			return fmt.Errorf("applied %d", got)
		}
		pipe := db.Pipeline()
		pipe.Do(ctx, "READONLY")
		cmd := pipe.Do(ctx, "DEBUG", "DIGEST")
		if _, err := pipe.Exec(ctx); err != nil {
			return err
		}
		digest = cmd.Val().(string)
		return nil
	})
	return digest
}

// sameEverywhere checks that all running nodes hold the same data.
func (c *testCluster) sameEverywhere() {
	c.t.Helper()
	st, err := c.Shard.State(c.t.Context())
	if err != nil {
		c.t.Fatal(err)
	}
	want, from := "", ""
	for _, m := range c.Nodes {
		if !m.Running() {
			continue
		}
		got := c.digest(m, st.Tail)
		if want == "" {
			want, from = got, m.ID
		}
		if got != want {
			c.t.Errorf("%s holds digest %s, %s holds %s", m.ID, got, from, want)
		}
	}
}

// info is an INFO reply.
type info map[string]string

func infoOf(ctx context.Context, db *redis.Client) (info, error) {
	text, err := db.Info(ctx).Result()
	if err != nil {
		return nil, err
	}
	fields := info{}
	for line := range strings.Lines(text) {
		if k, v, ok := strings.Cut(strings.TrimSpace(line), ":"); ok {
			fields[k] = v
		}
	}
	return fields, nil
}

func (i info) number(name string) int64 {
	var n int64
	if _, err := fmt.Sscan(i[name], &n); err != nil {
		return -1
	}
	return n
}
