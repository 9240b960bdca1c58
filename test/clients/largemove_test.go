package clients

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/dev"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/internal/slot/migration"
	"github.com/redoubtdb/redoubt/test/testenv"
)

var hashMegabytes = flag.Int("hash-mb", 8, "size of the hash that TestLargeHashMovesThroughLostLeases moves")

// largeHash is in slot 15495, which moves between one shard and two.
const largeHash = "a"

// hashModel has the values that each field may have. "" stands for no field. An unanswered write leaves two.
type hashModel struct {
	mu      sync.Mutex
	fields  map[string][]string
	writes  int
	longest time.Duration // of an acknowledged write
}

// write overwrites, deletes or increments a field that no other write touches.
func (m *hashModel) write(db *redis.ClusterClient) {
	m.mu.Lock()
	n := m.writes
	m.writes++
	m.mu.Unlock()
	ctx, began, field, value := context.Background(), time.Now(), strconv.Itoa(n), ""
	var err error
	switch n % 3 {
	case 0:
		value = "overwritten"
		err = db.HSet(ctx, largeHash, field, value).Err()
	case 1:
		err = db.HDel(ctx, largeHash, field).Err()
	default:
		field, value = "counter"+field, "1"
		err = db.HIncrBy(ctx, largeHash, field, 1).Err()
	}
	if err != nil {
		db.ReloadState(ctx)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if err == nil {
		m.fields[field], m.longest = []string{value}, max(m.longest, time.Since(began))
	} else if !errors.As(err, new(redis.Error)) {
		m.fields[field] = []string{strings.Join(m.fields[field], ""), value}
	}
}

// during writes while fn runs, and then compares every field.
func (m *hashModel) during(d *shardedDev, what string, fn func()) {
	t := d.t
	db := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{local(d.at.Port)}, Password: password, MaxRedirects: -1, MaxRetries: -1})
	defer db.Close()
	ctx, stop := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	defer wg.Wait()
	defer stop()
	m.longest = 0
	for range 8 {
		wg.Go(func() {
			for tick := time.Tick(10 * time.Millisecond); ctx.Err() == nil; <-tick {
				m.write(db)
			}
		})
	}
	fn()
	stop()
	wg.Wait()

	got, scan := map[string]string{}, d.client().HScan(t.Context(), largeHash, 0, "", 1000).Iterator()
	for pair := range slices.Chunk(slices.Collect(scan.Vals(t.Context())), 2) {
		field := pair[0]
		if got[field] = pair[1]; m.fields[field] == nil {
			t.Fatalf("%s: field %s was never written", what, field)
		}
	}
	must(t, scan.Err())
	applied := 0
	for field, allowed := range m.fields {
		if got[field] != allowed[0] {
			if applied++; got[field] != allowed[len(allowed)-1] {
				t.Fatalf("%s: field %s is %.20q, want one of %.20q", what, field, got[field], allowed)
			}
		}
		m.fields[field] = []string{got[field]}
	}
	t.Logf("%s: %d fields after %d writes, %d of them applied without a reply; the longest took %v", what, len(got), m.writes, applied, m.longest)
}

// loseLease stops a shard's primary until a replica has taken over.
func (d *shardedDev) loseLease(shard int) {
	d.t.Helper()
	pid := d.signalPrimary(shard, syscall.SIGSTOP)
	defer func() { must(d.t, syscall.Kill(pid, syscall.SIGCONT)) }()
	testenv.Eventually(d.t, testenv.Patience, "another primary", func(context.Context) error {
		now, err := d.primaryPID(shard)
		if now == pid {
			return errors.New("it is the same")
		}
		return err
	})
}

func TestLargeHashMovesThroughLostLeases(t *testing.T) {
	d, m := startShardedDev(t, "--cluster-enabled", "--lease-ttl", etcdfence.DefaultLeaseTTL.String()), &hashModel{fields: map[string][]string{}}
	db := d.client()
	for batch := range *hashMegabytes * 4 {
		var pairs []string
		for n := batch * 250; n < (batch+1)*250; n++ {
			field, value := strconv.Itoa(n), fmt.Sprintf("%01000d", n)
			m.fields[field], pairs = []string{value}, append(pairs, field, value)
		}
		must(t, db.HSet(t.Context(), largeHash, pairs).Err())
	}
	reshard := func(shards string, disturb func()) func() {
		return func() {
			p := testenv.Start(t, d.Command("reshard", "--shards", shards, "--rate", "16MiB", "--yes"))
			disturb()
			if code := p.Wait(10 * time.Minute); code != 0 || strings.Contains(p.Log(), "differs") {
				t.Fatalf("exit %d\n%s", code, p.Log())
			}
		}
	}
	m.during(d, "an undisturbed move", reshard("2", func() {}))
	m.during(d, "a move with lost leases", reshard("1", func() {
		const source, target = 1, 0
		d.awaitHashMove(target, func(*migration.Move) bool { return true })
		d.loseLease(target)
		for _, shard := range []int{source, target} { // while they compare the values
			if d.awaitHashMove(target, func(m *migration.Move) bool { return m.Phase == migration.CaughtUp }) {
				d.loseLease(shard)
				t.Logf("shard %d has lost its lease after the copy", shard)
			}
		}
	}))
}

// awaitHashMove waits until the target's record of the move of largeHash meets a condition. It returns false if the slot has arrived first.
func (d *shardedDev) awaitHashMove(target int, reached func(*migration.Move) bool) (met bool) {
	d.t.Helper()
	e, err := dev.ReadEndpoints(d.Dir)
	must(d.t, err)
	etcd, err := clientv3.New(clientv3.Config{Endpoints: e.Etcd})
	must(d.t, err)
	defer etcd.Close()
	ctx, cancel := context.WithTimeout(d.t.Context(), 5*time.Minute)
	defer cancel()
	at := slot.Of([]byte(largeHash))
	err = etcdfence.OpenCluster(etcd, e.Cluster, etcdfence.Options{}).WatchSlots(ctx, func(all etcdfence.Slots) {
		for _, m := range all[target].Moves() {
			met = met || m.Target == target && m.Slots.Has(at) && reached(&m)
		}
		if met || all[target].Access(at) == migration.Serve {
			cancel()
		}
	})
	if !errors.Is(ctx.Err(), context.Canceled) {
		d.t.Fatalf("the hash does not move: %v", err)
	}
	return met
}
