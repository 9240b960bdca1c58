package integration

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/snapshot/keyfilter"
	"github.com/redoubtdb/redoubt/snapshot/keyring"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/keytest"
	"github.com/redoubtdb/redoubt/test/kmsstub"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// These tests opt out of the launcher's master key, and pass their own with keyFlag.
const keyFlag = "--encryption-key"

var sealSoon = []string{"--segment-age", "100ms"}

// filesWith are those of all the test's temporary folders that hold a text: etcd's, the bucket, what processes have logged.
func filesWith(t *testing.T, text string) (found []string) {
	t.Helper()
	must(t, filepath.WalkDir(filepath.Dir(t.TempDir()), func(path string, d fs.DirEntry, err error) error {
		var b []byte
		if err == nil && d.Type().IsRegular() {
			b, err = os.ReadFile(path)
		}
		if bytes.Contains(b, []byte(text)) {
			found = append(found, path)
		}
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		return err
	}))
	return found
}

// writeSecret writes a new text as a key, a value, a client's name and a part of a spilled entry.
func (c *testCluster) writeSecret() string {
	c.t.Helper()
	secret, ctx := rand.Text(), c.t.Context()
	db := c.Dial(c.Primary().Addr)
	defer db.Close()
	must(c.t, db.Do(ctx, "CLIENT", "SETNAME", secret).Err())
	must(c.t, db.Set(ctx, secret, secret, 0).Err())
	must(c.t, db.Set(ctx, "large", noise(2<<20)+secret, 0).Err())
	c.waitSealed()
	return secret
}

// waitNode waits until a node says something of its keys.
func (c *testCluster) waitNode(what string, says func(etcdfence.NodeEncryption) bool) {
	c.t.Helper()
	testenv.Eventually(c.t, testenv.Patience, what, func(ctx context.Context) error {
		nodes, err := c.Shard.Nodes(ctx)
		if err == nil && !slices.ContainsFunc(nodes, func(n etcdfence.NodeInfo) bool { return says(n.Encryption) }) {
			err = fmt.Errorf("%+v", nodes)
		}
		return err
	})
}

func (c *testCluster) waitDataKey(generation uint32) {
	c.t.Helper()
	c.waitNode(fmt.Sprint("data key ", generation), func(e etcdfence.NodeEncryption) bool { return e.Writes == generation })
}

// roll restarts nodes one by one with master keys.
func (c *testCluster) roll(keys string, nodes ...*cluster.Node) {
	c.t.Helper()
	for _, m := range nodes {
		m.Terminate(testenv.Patience)
		c.Restart(m, keyFlag, keys)
	}
}

// endsWith starts a node that is not running, which has to end and say why.
func (c *testCluster) endsWith(m *cluster.Node, args []string, want string) {
	c.t.Helper()
	m.RestartWith(args)
	if code := m.Wait(testenv.Patience); code != 2 || !strings.Contains(m.Log(), want) {
		c.t.Errorf("%s ended with %d, and should say %q:\n%s", m.ID, code, want, m.Log())
	}
}

func (c *testCluster) verify(ws *writers) {
	c.t.Helper()
	ws.end()
	db := c.Dial(c.Primary().Addr)
	defer db.Close()
	ws.verify(db)
	c.sameEverywhere()
}

// TestNothingIsStoredInPlainText: from a cluster's first write on, and all of it comes back with the key alone.
func TestNothingIsStoredInPlainText(t *testing.T) {
	t.Parallel()
	key := keytest.File(t)
	flags := append([]string{keyFlag, key}, sealSoon...)
	c := startCluster(t, 1, cluster.NodeOptions{Flags: flags}, cluster.NoEncryption)
	first := c.writeSecret()
	c.Run("snapshot", "create", "--name", "s", keyFlag, key, "--temp-dir", t.TempDir()) // encrypted, as the nodes' are
	second := c.writeSecret()
	for _, secret := range []string{first, second} {
		if found := filesWith(t, secret); found != nil {
			t.Errorf("in plain text: %s", found)
		}
	}

	if out := c.Run("wal", "cat", "--to", "2", "--origins", keyFlag, key); !strings.Contains(out, "# by user app from 127.0.0.1:") ||
		!strings.Contains(out, ", client "+first+"\n[0] set "+first) {
		t.Errorf("wal cat:\n%s", out)
	}
	master := keytest.Open(t, key)
	c.wantFailure(2, []string{"wal", "cat"}, master.ID())
	c.Run("wal", "verify")
	c.Run("snapshot", "verify", "s", "--replay", keyFlag, key)
	c.checkFilters(keyring.New(master, c.objects().Store(), clusterName).Shard(0), second)

	dump := filepath.Join(t.TempDir(), "dump.rdb")
	if out, code := runRedoubt(t, nil, "snapshot", "decrypt", c.file("snapshots/s/0000.rdb"), "--out", dump, keyFlag, key); code != 0 {
		t.Fatal(out)
	}
	stock := dial(testenv.StartRedis(t, "--dir", filepath.Dir(dump)).Addr)
	defer stock.Close()
	if got, err := stock.Get(t.Context(), first).Result(); got != first {
		t.Errorf("redis-server with the decrypted snapshot: %q, %v", got, err)
	}

	// etcd is lost.
	want := c.digest(c.Nodes[0], 0)
	c.Crash(c.Nodes...)
	c = newCluster(t, stores.StartEtcd(t, 1, stores.EtcdOptions{}), c.S3, cluster.NoEncryption)
	c.wantFailure(2, []string{"recover"}, master.ID())
	c.Run("recover", keyFlag, key)
	if got := c.digest(c.AddNode(cluster.NodeOptions{Flags: flags}), 0); got != want {
		t.Errorf("recovered: digest %s, want %s", got, want)
	}
	if found := filesWith(t, c.writeSecret()); found != nil {
		t.Errorf("in plain text after the recovery: %s", found)
	}
}

// checkFilters wants a key that was written once in one segment's filter.
func (c *testCluster) checkFilters(ring *keyring.Ring, key string) {
	c.t.Helper()
	has := 0
	for _, s := range c.segments() {
		stored, err := c.objects().Filter(c.t.Context(), s)
		must(c.t, err)
		f, err := keyfilter.Open(c.t.Context(), ring, s.First, s.Last, stored)
		must(c.t, err)
		if f != nil && f.MayHave([]byte(key)) {
			has++
		}
	}
	if has == 0 {
		c.t.Errorf("no segment's filter has %s", key)
	}
}

// TestEncryptionBeginsAndKeysRotateUnderLoad: a cluster in plain text gets a key, a new data key and another master key.
func TestEncryptionBeginsAndKeysRotateUnderLoad(t *testing.T) {
	testenv.Exhaustive(t)
	t.Parallel()
	old, new := keytest.File(t), keytest.File(t)
	c := startCluster(t, 2, cluster.NodeOptions{Flags: sealSoon}, cluster.NoEncryption)
	plain := c.writeSecret()
	for _, kind := range []string{".wal", ".seg", ".entry"} {
		if found := filesWith(t, plain); !strings.Contains(strings.Join(found, " "), kind) {
			t.Fatalf("plain text is not found in a file %s, so that it would not be missed: %s", kind, found)
		}
	}
	ws := c.startWriters(2)
	c.roll(old, c.Nodes[1])
	c.turn(ws, c.Nodes[1], false)
	c.waitNode("the primary to wait for the other", func(e etcdfence.NodeEncryption) bool { return e.Holds == 0 && strings.Contains(e.Waits, "node-0") })
	c.roll(old, c.Nodes[0])
	c.waitDataKey(1)
	ws.waitAcks(50)
	c.Run("wal", "rotate-key", keyFlag, old)
	ws.waitAcks(50)
	c.wantFailure(1, []string{"wal", "rotate-key", keyFlag, new + "," + old}, "its nodes may not have")
	c.roll(new+","+old, c.Nodes...)
	c.waitDataKey(3)
	c.roll(new, c.Nodes...)
	ws.waitAcks(50)
	c.verify(ws)
	if found := filesWith(t, c.writeSecret()); found != nil {
		t.Errorf("in plain text: %s", found)
	}
	c.Run("wal", "verify", keyFlag, new)

	c.Run("snapshot", "create", "--name", "s", keyFlag, new, "--encrypt-snapshots=false")
	c.stockRedis("s")
	c.Run("snapshot", "gc", "--log-retention", "0", "--keep-snapshots", "1", "--delete-named")
	if found := filesWith(t, plain); slices.ContainsFunc(found, func(path string) bool { return strings.HasSuffix(path, ".seg") }) {
		t.Errorf("old entries have outlived the next snapshot: %s", found)
	}

	// With all in a plain snapshot, a node without the key would meet no encrypted entry.
	c.Crash(c.Nodes...)
	c.endsWith(c.Nodes[0], c.Nodes[0].Command.Args, keytest.Open(t, new).ID())
}

// TestKMSAway: nodes that hold the data key go on and fail over without asking; one that starts waits for KMS, and
// ends when the key is refused.
func TestKMSAway(t *testing.T) {
	t.Parallel()
	kms := kmsstub.Start(t)
	arn := kms.NewKey()
	c := newCluster(t, stores.StartEtcd(t, 1, stores.EtcdOptions{}), stores.StartVersityGW(t), cluster.NoEncryption)
	c.Env = kms.Env()
	c.AddNodes(2, cluster.NodeOptions{Flags: append([]string{keyFlag, "awskms:" + arn}, sealSoon...)})
	c.Run("wal", "rotate-key", keyFlag, arn) // nothing is written under it while KMS is there
	kms.SetAway(true)
	calls := kms.Calls()
	ws := c.startWriters(2)
	ws.waitAcks(50)
	was := c.Primary()
	c.Crash(was)
	c.PrimaryOtherThan(was)
	ws.waitAcks(50)
	c.verify(ws)
	c.waitSealed()
	if n := kms.Calls() - calls; n > 0 {
		t.Errorf("KMS was asked %d times", n)
	}

	was.Restart()
	c.waitNode("the node to say what it waits for", func(e etcdfence.NodeEncryption) bool { return strings.Contains(e.Waits, "KMS is unavailable") })
	kms.SetAway(false)
	c.AwaitServing(was)
	c.sameEverywhere()

	c.Crash(was)
	kms.Refuse(arn, "DisabledException")
	c.endsWith(was, was.Command.Args, arn+": DisabledException")
}
