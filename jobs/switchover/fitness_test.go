package switchover

import (
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/internal/crypto/masterkey"
	"github.com/redoubtdb/redoubt/region/mirror"
	"github.com/redoubtdb/redoubt/region/pairing"
	"github.com/redoubtdb/redoubt/region/pairing/fitness"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
	"github.com/redoubtdb/redoubt/snapshot/keyring"
	"github.com/redoubtdb/redoubt/test/keytest"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// awaitFinding waits until the region's status has a finding with a text, or none if that is empty.
func (s *site) awaitFinding(text string) {
	s.t.Helper()
	s.eventually("the finding "+text, func() error {
		status, err := s.Status(s.ctx)
		if err == nil && (text == "" && len(status.Findings) > 0 || !strings.Contains(fmt.Sprint(status.Findings), text)) {
			err = fmt.Errorf("got %v", status.Findings)
		}
		return err
	})
}

func (s *site) failsWith(want error, text string, r request, o Options) {
	s.t.Helper()
	if _, err := r(s.ctx, o); !errors.Is(err, want) || !strings.Contains(err.Error(), text) {
		s.t.Fatalf("got %v, want %v with %q", err, want, text)
	}
}

// infoField reads INFO of shard 0.
func (s *site) infoField(name string) string {
	db := redis.NewClient(&redis.Options{Addr: "127.0.0.1:7000", Dialer: s.admin.Network.DialContext, Protocol: 2, MaxRetries: -1})
	defer db.Close()
	_, rest, _ := strings.Cut(db.Info(s.ctx, "everything").Val(), "\n"+name+":")
	value, _, _ := strings.Cut(rest, "\r")
	return value
}

func (s *site) awaitInfo(name string, holds func(string) bool) {
	s.t.Helper()
	s.eventually(name, func() error {
		if value := s.infoField(name); !holds(value) {
			return fmt.Errorf("got %q", value)
		}
		return nil
	})
}

func containing(text string) func(string) bool {
	return func(value string) bool { return strings.Contains(value, text) }
}

func lagBetween(least, most time.Duration) func(string) bool {
	return func(value string) bool {
		ms, err := strconv.ParseInt(value, 10, 64)
		return err == nil && ms >= least.Milliseconds() && ms <= most.Milliseconds()
	}
}

// restartWith restarts the only node under its ID.
func (s *site) restartWith(keys ...string) {
	s.nodes[0]()
	s.nodes, s.masterKeys = nil, keys
	s.startNode(0)
}

func TestStandbyWithTooLittleMemory(t *testing.T) {
	inPair(t, func(t *testing.T, a, b *site) {
		for i := range 8 {
			a.must(a.command("setrange", fmt.Sprint("k", i), 1<<20, "v"))
		}
		b.awaitKey("k7")
		b.must(b.command("config", "set", "maxmemory", "4mb", "maxmemory-policy", "allkeys-lru"))
		a.awaitFinding("would evict keys")
		blind := Open(Config{Cluster: a.cfg.Cluster}) // without the other bucket
		for _, r := range []request{a.Switchover, blind.Switchover, b.Switchover, b.Promote} {
			a.failsWith(ErrRefused, "would evict keys", r, Options{})
		}

		b.must(b.command("config", "set", "maxmemory", "32mb"))
		a.awaitFinding("lower maxmemory")
		var warned fitness.Findings
		if a.expect(nil, a.Switchover, Options{Warn: func(f fitness.Findings) { warned = f }}); warned.Summary(fitness.Warning) == "" {
			t.Errorf("the warnings are %v", warned)
		}
		b.leads("switched")
		for i := range 8 {
			a.awaitKey(fmt.Sprint("k", i))
		}

		b.stop()
		defer a.partition()()
		a.must(a.command("config", "set", "maxmemory", "4mb", "maxmemory-policy", "allkeys-lru"))
		a.awaitFinding("would evict keys")
		a.failsWith(ErrRefused, "--allow-key-loss", a.Promote, Options{})
		a.expect(nil, a.Promote, Options{AllowKeyLoss: true})
		a.set("promoted")
	})
}

// The standby's last report says that it is fit.
func TestStandbyDeclinesWithoutASegment(t *testing.T) {
	inPair(t, func(t *testing.T, a, b *site) {
		segment, _ := a.mirrored("k")
		a.leads("later")
		a.awaitFinding("")
		before, err := a.cfg.Cluster.Shard(0).Fence.State(a.ctx)
		a.must(err)
		body, err := b.admin.Store.Get(b.ctx, segment)
		b.must(errors.Join(err, b.admin.Store.Delete(b.ctx, segment)))
		a.failsWith(ErrCancelled, "lacks entry", a.Switchover, Options{})
		b.failsWith(ErrRefused, "lacks entry", b.Promote, Options{})
		if after, err := a.cfg.Cluster.Shard(0).Fence.State(a.ctx); err != nil || after.Leader.Epoch != before.Leader.Epoch {
			t.Errorf("the primary's term has ended: %+v, %v", after, err)
		}
		a.awaitFinding("lacks entry")

		b.must(b.admin.Store.Put(b.ctx, segment, body, s3segments.PutOptions{}))
		a.awaitFinding("")
		a.do(a.Switchover)
		b.restartWith()
		b.leads("restarted")
	})
}

func TestStandbyWithoutClusterMode(t *testing.T) {
	inPair(t, func(t *testing.T, a, b *site) {
		b.standalone = true
		b.restartWith()
		a.awaitFinding("not in cluster mode")
		a.failsWith(ErrRefused, "not in cluster mode", a.Switchover, Options{})
		b.do(b.Promote)
		b.set("promoted")
	})
}

func TestStandbyWithTheWrongKeyDeposesNoSource(t *testing.T) {
	right, wrong := keytest.File(t), keytest.File(t)
	inSites(t, func(a, b *site) {
		a.masterKeys, b.masterKeys = []string{right}, []string{wrong}
		a.startNode(0)
		a.set("first")
		keys := keyring.New(keytest.Open(b.t, wrong), b.admin.Store, clusterName)
		keyed := Open(Config{Cluster: clusterlog.Open(b.admin.Etcd, b.admin.Store, keys, clusterName, nil), Other: b.cfg.Other})
		b.failsWith(ErrRefused, "cannot be decrypted", keyed.CreateStandby, Options{})
		if record, err := b.readPeer(b.ctx); record != nil || err != nil {
			a.t.Fatalf("a refused pairing has left %+v, %v", record, err)
		}

		b.startStandby() // only its node has a key, and exits
		a.awaitFinding("no running node")
		a.awaitFinding("cannot be decrypted")
		b.failsWith(ErrRefused, "cannot be decrypted", b.Promote, Options{AllowKeyLoss: true})
		a.set("still the primary")

		b.restartWith(right)
		b.awaitKey("still the primary")
		b.stop()
		b.do(b.Promote)
		b.start()
		b.leads("promoted")
	})
}

func inEncryptedPair(t *testing.T, test func(a, b *site, old, next string)) {
	old, next := keytest.File(t), keytest.File(t)
	inSites(t, func(a, b *site) {
		a.masterKeys, b.masterKeys = []string{old}, []string{old}
		a.startNode(0)
		a.set("first")
		b.startStandby()
		a.awaitFinding("")
		test(a, b, old, next)
	})
}

func TestRotationWaitsForTheStandby(t *testing.T) {
	inEncryptedPair(t, func(a, b *site, old, next string) {
		a.restartWith(next, old)
		a.awaitInfo("encryption_waits", containing("in the standby does not have the master key"))
		a.leads("waiting")

		path := func(spec string) string { return strings.TrimPrefix(spec, "file:") }
		first, err := masterkey.ReadFile(path(old))
		a.must(err)
		second, err := masterkey.ReadFile(path(next))
		a.must(errors.Join(err, os.WriteFile(path(old), first.With(second).Encode(), 0o600))) // as a server stages a key
		a.awaitInfo("encryption_data_key", containing("2"))
		a.leads("rotated")
		b.failsWith(ErrRefused, "former master key", b.Switchover, Options{})

		b.awaitKey("rotated") // so its bucket has the new data key
		b.restartWith(next)
		a.awaitFinding("")
		b.awaitFinding("")
		b.do(b.Switchover)
		b.leads("switched")
		b.awaitInfo("encryption_data_key", containing("2"))
	})
}

// An older primary rotates without asking.
func TestStandbyShowsThatARotationHasStoppedIt(t *testing.T) {
	inEncryptedPair(t, func(a, b *site, old, next string) {
		a.must(keyring.New(keytest.Open(a.t, next, old), a.admin.Store, clusterName).Shard(0).Advance(a.ctx, 1))
		a.restartWith(next, old)
		a.awaitInfo("encryption_data_key", containing("2"))
		a.set("rotated")
		b.awaitInfo("standby_error", containing("key is missing"))
		b.awaitInfo("standby_lag_ms", lagBetween(10*time.Second, time.Hour))
		a.awaitFinding("cannot be decrypted")
		b.failsWith(ErrRefused, "cannot be decrypted", b.Promote, Options{})
	})
}

func TestLagGrowsInAnOutageAndNotWhileIdle(t *testing.T) {
	inPair(t, func(t *testing.T, a, b *site) {
		a.mirrored("reported")
		a.stopDaemon()
		a.set("late")
		b.awaitInfo("standby_lag_ms", lagBetween(25*time.Second, time.Hour))
		a.startDaemon()
		b.awaitKey("late")
		b.awaitInfo("standby_lag_ms", lagBetween(0, 2*time.Second))
	})
}

func TestCancelInTheStandbyNeedsConfirmation(t *testing.T) {
	inPair(t, func(t *testing.T, a, b *site) {
		a.endLog()
		for _, o := range []Options{{}, {NoWait: true}} {
			b.failsWith(ErrRefused, "has not confirmed", b.Cancel, o)
		}
		a.refusesWrites()
		a.startDaemon()
		b.do(b.Cancel)
		a.leads("resumed")
	})
}

// The source has moved slots from shards 0 and 1 to shard 2, and deleted the segments of all three.
func TestPromotionWhileAGapWithMovesIsBridged(t *testing.T) {
	for name, snapshots := range map[string]int{"incomplete": 2, "complete": 3} {
		t.Run(name, func(t *testing.T) {
			if snapshots == 3 {
				testenv.Exhaustive(t)
			}
			inPair(t, func(t *testing.T, a, b *site) {
				const keys = 30
				a.startNode(1)
				b.startNode(1)
				a.reshard(2)
				for i := range keys {
					a.set(fmt.Sprint("key", i))
				}
				a.leadsAllShards(1)
				a.stopDaemon()
				a.startNode(2)
				b.startNode(2)
				a.reshard(3)
				a.set("in the gap")
				time.Sleep(10 * time.Second) // of virtual time, in which the moves are forgotten and the logs sealed
				a.stop()
				c := a.cfg.Cluster
				for n := range 3 {
					if n < snapshots {
						_, err := c.Snapshots.Create(a.ctx, snapshot.CreateOptions{
							Name: fmt.Sprint("base", n), TempDir: t.TempDir(), Shards: []snapshot.Source{{Shard: n, Slots: "0-16383", Head: c.Shard(n).Fence}},
						})
						a.must(err)
					}
					infos, err := c.Shard(n).Log.Segments.List(a.ctx)
					a.must(err)
					for _, info := range infos {
						a.must(c.Store.Delete(a.ctx, info.Key))
					}
				}
				err := mirror.New(mirror.Config{Source: c, To: a.cfg.Other, Term: 1, TempDir: t.TempDir()}).Flush(a.ctx)
				if errors.Is(err, s3segments.ErrMissing) != (snapshots < 3) {
					t.Fatalf("the mirror's result: %v", err)
				}

				b.do(b.Promote)
				b.awaitPhase(pairing.Promoted)
				for i := range keys {
					b.set(fmt.Sprintf("{key%d}promoted", i))
					b.awaitKey(fmt.Sprint("key", i))
				}
				if snapshots == 3 {
					b.awaitKey("in the gap")
				}
			})
		})
	}
}
