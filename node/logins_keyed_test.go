package node

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"io"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/relay/channel"
	"github.com/redoubtdb/redoubt/test/keytest"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// stateFromEtcd builds a sidecar's state from what etcd stores in plaintext: the hash seed and a password's hash.
func stateFromEtcd(seed, cluster string, passwordHash [sha256.Size]byte) []byte {
	mac := func(key []byte, format string, args ...any) []byte {
		h := hmac.New(sha256.New, key)
		fmt.Fprintf(h, format, args...)
		return h.Sum(nil)
	}
	key, now, encode := mac([]byte(seed), "redoubt login proof 1 %x 0", cluster), time.Now().Unix(), base64.StdEncoding.EncodeToString
	proof := mac(key, "%d 0 %x   %x %x", now, "sidecar", "default", sha256.Sum256(fmt.Appendf(nil, "%x", passwordHash)))
	state := fmt.Sprintf(`{"version":1,"proto":2,"user":"default","proof":{"issued":%d,"mac":%q}}`, now, encode(proof))
	return fmt.Appendf(nil, `{"sealed":%s,"issued":%d,"mac":%q}`, state, now, encode(mac(key, "sealed state 1 %d %s", now, state)))
}

func TestEtcdDataGivesNoLoginToAnEncryptedCluster(t *testing.T) {
	t.Parallel()
	// Without a key the state is accepted, which shows that it is well formed. There, etcd reveals the log anyway.
	for want, keys := range map[string][]string{"+OK\r\n": nil, "": {keytest.File(t)}} {
		t.Run(fmt.Sprint(len(keys), "keys"), func(t *testing.T) {
			n := startNode(t, func(c *Config) { c.RequirePass, c.EncryptionKeys = "pw", keys })
			seed, err := etcdfence.ExistingHashSeed(t.Context(), n.shard)
			if err != nil {
				t.Fatal(err)
			}
			nc, err := channel.DialAsSidecar(t.Context(), n.Addr(), nil)
			if err != nil {
				t.Fatal(err)
			}
			defer nc.Close()
			nc.SetDeadline(time.Now().Add(testenv.Patience))
			state := stateFromEtcd(seed, n.cfg.Cluster, sha256.Sum256([]byte("pw")))
			if err := channel.Pass(nc, channel.Passed{Client: "127.0.0.1:1", Local: "127.0.0.1:2", Epoch: n.leading.Load().term.Epoch(), State: state}); err != nil {
				t.Fatal(err)
			}
			io.WriteString(nc, "SET k v\r\n") // the node may have closed the connection
			if got := (fakeRelay{t: t}).next(channel.NewFrames(nc)); got != want {
				t.Errorf("got %q, want %q", got, want)
			}
		})
	}
}

func TestLoginsFollowAnEncryptedPrimary(t *testing.T) {
	t.Parallel()
	first, second := relayed(t, func(c *Config) {
		c.RequirePass, c.SentinelListen, c.EncryptionKeys = "pw", "127.0.0.1:0", []string{keytest.File(t)}
	})
	awaitTrue(t, "the data key in etcd", func() bool {
		record, _ := first.shard.DataKey(t.Context())
		return len(record) > 0
	})
	c := commandtest.Whisper(t, startSidecar(t, nil, first.Addr()).Addr())
	c.Expect([2]string{"AUTH pw", "+OK"})
	failOver(t, first, second)
	c.Expect([2]string{"SET k v", "+OK"})

	// A starting node needs no object storage for its proofs.
	cfg := first.cfg
	cfg.NodeID, cfg.Metrics, cfg.Store = "n3", nil, testStoreBy(t, stalledTransport{})
	starting, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	c = commandtest.Whisper(t, starting.Addr())
	c.Expect([2]string{"AUTH pw\r\nSET k v", "+OK"})
	runUntilStop(t, starting)
	if got := c.Line(); got != "+OK" {
		t.Errorf("SET: %s", got)
	}
}
