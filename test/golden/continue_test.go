package golden

import (
	"context"
	"fmt"
	"strconv"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/dev"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// takesWritesAndFailsOver writes to the first shard of a dev's own cluster, and promotes its replica. It returns a
// client of the new primary.
func takesWritesAndFailsOver(t *testing.T, l *Laptop) *redis.Client {
	t.Helper()
	former, c := firstPrimary(t, l)
	writeOneKey(t, c)
	want := digestOf(t, c)

	testenv.Eventually(t, patience, "the replica takes over", func(context.Context) error {
		if out, code := l.Try("failover", "--shard", "0"); code != 0 {
			return fmt.Errorf("exit code %d: %s", code, out)
		}
		return nil
	})
	promoted, c := firstPrimary(t, l)
	if promoted == former {
		t.Fatalf("%s is still the primary", former)
	}
	if got := digestOf(t, c); got != want {
		t.Errorf("the digest after the failover is %s, want %s", got, want)
	}
	return c
}

// restoresIntoACopy starts a new dev from the stored history of a standalone one, and compares it with that one's
// primary. It follows mergeEqualsReplay.
func restoresIntoACopy(t *testing.T, l *Laptop, primary *redis.Client, keyFlags ...string) {
	t.Helper()
	// The restore must read the golden objects, not a snapshot that today's program has made of them.
	l.Run("snapshot", "delete", "today")
	flags := append([]string{"--from-dir", l.Dir, "--replicas", "0"}, keyFlags...)
	restored := StartLaptop(t, l.Program, t.TempDir(), Ports(t), flags...)
	_, c := firstPrimary(t, restored)
	if got, want := digestOf(t, c), digestOf(t, primary); got != want {
		t.Errorf("the digest of the restored copy is %s, want %s", got, want)
	}
	restored.Stop()
}

// restoresInPlace deletes all keys of one shard, and restores them from its stored history. It follows mergeEqualsReplay.
func restoresInPlace(t *testing.T, l *Laptop, c *redis.Client) {
	t.Helper()
	want := digestOf(t, c)
	l.Run("snapshot", "delete", "today") // as in restoresIntoACopy
	if err := c.FlushAll(t.Context()).Err(); err != nil {
		t.Fatal(err)
	}
	out := l.Run("restore", "--before-flush", "--yes")
	if got := digestOf(t, c); got != want {
		t.Errorf("the digest after the restore is %s, want %s:\n%s", got, want, out)
	}
}

// firstPrimary waits for the primary of shard 0, and returns its ID and a client.
func firstPrimary(t *testing.T, l *Laptop) (id string, c *redis.Client) {
	t.Helper()
	testenv.Eventually(t, patience, "shard 0 has a primary", func(ctx context.Context) error {
		e, err := dev.ReadEndpoints(l.Dir)
		if err != nil {
			return err
		}
		for _, n := range e.Nodes {
			if n.Shard != 0 {
				continue
			}
			id, c = n.ID, Connect(t, redis.Options{Addr: n.Address})(0)
			role, err := c.Do(ctx, "role").Slice()
			if err == nil && role[0] == "master" {
				return nil
			}
		}
		return fmt.Errorf("none of %v is the primary", e.Nodes)
	})
	return id, c
}

// writeOneKey creates a key. In a sharded cluster it tries names until one belongs to the client's shard.
func writeOneKey(t *testing.T, c *redis.Client) {
	t.Helper()
	for i := 0; ; i++ {
		err := c.Set(t.Context(), "today:"+strconv.Itoa(i), "new", 0).Err()
		if err == nil {
			return
		}
		if !redis.HasErrorPrefix(err, "MOVED ") || i == 100 {
			t.Fatal(err)
		}
	}
}

func digestOf(t *testing.T, c *redis.Client) string {
	t.Helper()
	sum, err := c.Do(t.Context(), "debug", "digest").Text()
	if err != nil {
		t.Fatal(err)
	}
	return sum
}

// managedFailsOverAndRestores fails over the control plane's cluster, and restores its stored snapshot into a new one.
func managedFailsOverAndRestores(t *testing.T, l *Laptop) {
	t.Helper()
	want, err := l.Cluster(Cluster, User, Password)(0).Get(t.Context(), "greeting").Result()
	if err != nil {
		t.Fatal(err)
	}
	l.Run("cluster", "update", Cluster, "--num-replicas-per-shard", "1", "--wait")
	l.Run("failover", "--cluster", Cluster)
	l.Run("snapshot", "create", "today", "--cluster", Cluster)
	l.Run("cluster", "create", "restored", "--snapshot-name", "kept", "--node-memory", "64MiB", "--num-replicas-per-shard", "0", "--acl-name", "app", "--wait")

	// The snapshot is older than the suffix that TestDataOpens has appended.
	for name, suffix := range map[string]string{Cluster: "", "restored": appended} {
		got, err := l.Cluster(name, User, Password)(0).Get(t.Context(), "greeting").Result()
		if err != nil || got+suffix != want {
			t.Errorf("greeting in cluster %s is %q (%v), want %q without %q", name, got, err, want, suffix)
		}
	}
}

// appended is what TestDataOpens appends to the key greeting.
const appended = " again"
