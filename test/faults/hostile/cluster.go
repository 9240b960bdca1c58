package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/testenv"
)

const (
	// nearTag and farTag are hash tags of shards 0 and 1.
	nearTag, farTag = "{bar}", "{foo}"
	// clusterClients is the maxclients of the cluster's nodes.
	clusterClients = 64
	// replayLimit is the snapshot-replay-time of shard 1.
	replayLimit = 200 * time.Millisecond
)

// testCluster is where scenarios run: shard 0 with a replica, and shard 1. Each primary has good clients.
type testCluster struct {
	t      testenv.TB
	target cluster.Target

	near, replica, far *member
}

// member is a node of the cluster.
type member struct {
	Target
	id   string
	proc *testenv.Process
	db   *redis.Client // one connection
	good *Good         // nil on a replica
}

func startCluster(ctx context.Context, t testenv.TB, program string) *testCluster {
	t.Helper()
	c := &testCluster{t: t, target: startStores(t, program, "scenarios")}
	c.near = c.start("near", 0, "master")
	c.replica = c.start("replica", 0, "slave")
	c.far = c.start("far", 1, "master", "REDOUBT_SNAPSHOT_REPLAY_TIME="+replayLimit.String())
	if out, code := c.tool(ctx, "reshard", "--shards", "2", "--yes"); code != 0 {
		t.Fatalf("reshard: %s", out)
	}
	for tag, m := range map[string]*member{nearTag: c.near, farTag: c.far} {
		var err error
		if m.good, err = NewGood(ctx, m.Target, GoodOptions{Clients: 2, Tag: tag, RetryBusy: true}, m.proc.CPU); err != nil {
			t.Fatalf("%s: %v", m.id, err)
		}
		t.Cleanup(func() { m.good.Close() })
	}
	return c
}

// start starts a node and waits until it has loaded its data and has a role.
func (c *testCluster) start(id string, shard int, role string, env ...string) *member {
	n := c.target.NewNode(c.t, cluster.NodeOptions{
		ID: id, Sharded: true, Shard: shard, Lease: leaseTTL, Env: env,
		Flags: []string{"--requirepass", password, "--maxclients", strconv.Itoa(clusterClients), "--segment-age", "1s", "--log-format", "json"},
	}).Start()
	m := &member{id: id, proc: n.Process, Target: Target{Addr: n.Addr, Password: password}}
	m.db = m.client()
	c.t.Cleanup(func() { m.db.Close() })
	testenv.Eventually(c.t, soon, id+" has started", func(ctx context.Context) error {
		info, err := ReadInfo(ctx, m.db)
		if err == nil && (info["role"] != role || info["loading"] != "0" || m.loads() != 1) {
			err = fmt.Errorf("role %s, loading %s, %d loads", info["role"], info["loading"], m.loads())
		}
		return err
	})
	return m
}

// tool runs a command of the program on the cluster.
func (c *testCluster) tool(ctx context.Context, args ...string) (output string, code int) {
	ctx, cancel := context.WithTimeout(ctx, soon)
	defer cancel()
	output, code, err := testenv.Run(ctx, c.target.Command(args...))
	if err != nil {
		return fmt.Sprint(output, err), -1
	}
	return output, code
}

// history describes the nodes in a way that any failover, reload or exit changes.
func (c *testCluster) history(ctx context.Context) string {
	var b strings.Builder
	for _, m := range []*member{c.near, c.replica, c.far} {
		info, err := ReadInfo(ctx, m.db)
		fmt.Fprintf(&b, "\n  %s: role %s, %s terms won, %d loads, loading %s, error %v", m.id, info["role"], info["terms_won"], m.loads(), info["loading"], err)
	}
	return b.String()
}

// loads is how often the node has loaded its data.
func (m *member) loads() int { return strings.Count(m.proc.Log(), `"msg":"loaded"`) }

// awaitReplica waits until the replica has the data of its primary, which no client may be writing to.
func (c *testCluster) awaitReplica(ctx context.Context) error {
	return await(ctx, "the replica has its primary's data", func(ctx context.Context) error {
		want, err1 := c.near.db.Do(ctx, "DEBUG", "DIGEST").Text()
		got, err2 := c.replica.db.Do(ctx, "DEBUG", "DIGEST").Text()
		if err := errors.Join(err1, err2); err != nil || got == want {
			return err
		}
		return fmt.Errorf("digest %s, want %s", got, want)
	})
}

// await is testenv.Await with a time limit.
func await(ctx context.Context, what string, check func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, soon)
	defer cancel()
	return testenv.Await(ctx, what, check)
}

// with runs f while the node has another value for a setting.
func (m *member) with(ctx context.Context, setting string, value any, f func() error) error {
	was, err := m.db.ConfigGet(ctx, setting).Result()
	if err == nil {
		err = m.db.ConfigSet(ctx, setting, fmt.Sprint(value)).Err()
	}
	if err != nil {
		return err
	}
	return errors.Join(f(), m.db.ConfigSet(ctx, setting, was[setting]).Err())
}

// withRoom runs f while maxmemory leaves the node so many more bytes.
func (m *member) withRoom(ctx context.Context, bytes int64, f func(maxmemory int64) error) error {
	info, err := ReadInfo(ctx, m.db)
	if err != nil {
		return err
	}
	limit := info.Number("used_memory") + bytes
	return m.with(ctx, "maxmemory", limit, func() error { return f(limit) })
}

// pipeline sends n commands at once, and returns the first error.
func (m *member) pipeline(ctx context.Context, n int, command func(i int) []any) error {
	p := m.db.Pipeline()
	for i := range n {
		p.Do(ctx, command(i)...)
	}
	_, err := p.Exec(ctx)
	return err
}

// wantReply returns an error unless err is an error reply that contains text. A closed connection is none.
func wantReply(err error, text string) error {
	if reply := redis.Error(nil); !errors.As(err, &reply) || !strings.Contains(err.Error(), text) {
		return fmt.Errorf("got %v, want an error reply with %q", err, text)
	}
	return nil
}

// awaitBelow waits until a field of INFO is at most limit.
func (m *member) awaitBelow(ctx context.Context, field string, limit int64) error {
	return await(ctx, fmt.Sprintf("%s of %s is at most %d", field, m.id, limit), func(ctx context.Context) error {
		info, err := ReadInfo(ctx, m.db)
		if n := info.Number(field); err == nil && (n < 0 || n > limit) {
			err = fmt.Errorf("it is %q", info[field])
		}
		return err
	})
}

// spentOn is the time that the node has spent executing a command.
func (m *member) spentOn(ctx context.Context, command string) (time.Duration, error) {
	text, err := m.db.Info(ctx, "commandstats").Result()
	var calls, usec int64
	if _, line, found := strings.Cut(text, "cmdstat_"+command+":"); found {
		_, err = fmt.Sscanf(line, "calls=%d,usec=%d", &calls, &usec)
	}
	return time.Duration(usec) * time.Microsecond, err
}
