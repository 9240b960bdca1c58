package servers

import (
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/runbooks"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// withSmallHead is withShop with the parameter group small, whose log head fills quickly.
func (r *rig) withSmallHead() *rig {
	r.a.says(0, "parameter-group create small --parameters head-limit=4mb,segment-size=128kb")
	return r.withShop("--parameter-group-name", "small", "--node-memory", "400MiB")
}

// survivesPowerFailure is healthy, and then proves that storage has the data too.
func (r *rig) survivesPowerFailure() {
	r.t.Helper()
	r.healthy()
	r.a.PowerOff()
	r.a.Start().AwaitReady()
	r.app.write(r.a)
}

// objects returns the files of the first shard's objects that match a pattern.
func (r *rig) objects(pattern string) []string {
	r.t.Helper()
	files, err := filepath.Glob(r.s3.ObjectPath("prod/shop/shards/0000/" + pattern))
	if len(files) == 0 {
		r.t.Fatalf("the bucket has no %s (%v)", pattern, err)
	}
	return files
}

// writeBulk overwrites a key with 32 KiB that cannot be compressed.
func writeBulk(ctx context.Context, db *redis.Client) error {
	value := make([]byte, 32<<10)
	rand.Read(value)
	return db.Set(ctx, "bulk", value, 0).Err()
}

// The bucket's access keys are revoked, and the application writes until the log head is full.
func TestDrillBucketUnreachable(t *testing.T) {
	testenv.Exhaustive(t)
	t.Parallel()
	r := startRig(newMachine(t, "a", testenv.Redoubt(t)), stores.StartVersityGW(t)).withSmallHead()
	r.s3.ReplaceKeys(r.s3.AccessKey+"2", r.s3.SecretKey+"2")
	r.app.write(r.a)
	var err error
	for db := r.client(); err == nil; {
		err = writeBulk(t.Context(), db)
	}
	contains(t, err.Error(), "LOGFULL")

	d := runbooks.Await(t, r.a.Command, condition.BucketUnreachable)
	contains(t, d.Run("redoubt status"), "InvalidAccessKeyId")
	d.Run("redoubt server set", "FILE", tempFile(t, strings.Join(r.s3.Env(), "\n")))
	d.Finish()
	r.healthy()
}

func TestDrillSealingStalled(t *testing.T) {
	testenv.Exhaustive(t)
	t.Parallel()
	r := newRig(t)
	r.s3.Kill()
	r.app.write(r.a)

	d := runbooks.Await(t, r.a.Command, condition.SealingStalled)
	contains(t, d.Expect(3, "redoubt doctor"), "connection refused")
	d.Do("Restore write access", r.s3.Restart)
	d.Finish()
	r.a.awaitSealed()
	r.healthy()
}

// A bulk load outpaces a slow link to the bucket.
func TestDrillHeadFilling(t *testing.T) {
	testenv.Exhaustive(t)
	t.Parallel()
	s3 := stores.StartVersityGW(t)
	link := testenv.NewProxy(t, strings.TrimPrefix(s3.Endpoint, "http://"))
	s3.Endpoint = "http://" + link.Addr()
	r := startRig(newMachine(t, "a", testenv.Redoubt(t)), s3).withSmallHead()
	link.Throttle(testenv.Up, 256<<10)
	ctx, pause := context.WithCancel(t.Context())
	var load sync.WaitGroup
	defer load.Wait()
	defer pause()
	db := r.client()
	load.Go(func() {
		for backoff.Sleep(ctx, 10*time.Millisecond) == nil {
			_ = writeBulk(ctx, db) // a full head may refuse it
		}
	})

	d := runbooks.Await(t, r.a.Command, condition.HeadFilling)
	d.Run("redoubt status")
	r.app.write(r.a)
	d.Do("Reduce the write load", pause)
	d.Run("redoubt cluster update", "SIZE", "64mb")
	testenv.Eventually(t, patience, "the new limit applies", func(ctx context.Context) error {
		if got, err := db.ConfigGet(ctx, "head-limit").Result(); got["head-limit"] != fmt.Sprint(64<<20) {
			return fmt.Errorf("it is %v (%v)", got, err)
		}
		return nil
	})
	d.Finish()
	r.healthy()
}

// The log's segments are deleted, as by a lifecycle rule.
func TestDrillLogIncomplete(t *testing.T) {
	testenv.Exhaustive(t)
	t.Parallel()
	r := newRig(t)
	r.a.awaitSealed()
	// While the test has the lock, no node can save its memory by itself.
	var lock *etcdfence.Snapshotter
	shard := etcdfence.Open(r.a.dialEtcd(), "shop", 0, etcdfence.Options{})
	testenv.Eventually(t, patience, "the snapshot lock", func(context.Context) (err error) {
		lock, err = shard.BecomeSnapshotter(t.Context(), "test")
		return err
	})
	release := sync.OnceFunc(lock.Close)
	defer release()
	for _, file := range r.objects("segments/*.seg") {
		must(t, os.Remove(file))
	}
	// Both find the loss, whether or not the primary has noticed it.
	r.a.says(0, "status --cluster shop", "no node could restart", "Health: critical")
	r.a.says(0, "status", "no node could restart", "Health: critical")
	r.app.write(r.a)

	d := runbooks.Await(t, r.a.Command, condition.LogIncomplete)
	_, node, _ := strings.Cut(d.Run("redoubt status --cluster"), "--from-node ")
	node, _, _ = strings.Cut(node, "`")
	d.Run("redoubt snapshot create", "NODE", node)
	release()
	d.Finish()

	r.a.says(0, "status", condition.LogGap)
	d = runbooks.Follow(t, r.a.Command, condition.LogGap, "shop", "")
	contains(t, d.Run("redoubt verify"), "Acknowledged")
	d.Finish()
	r.a.says(0, "event ls", "LogGapAcknowledged")
	r.survivesPowerFailure()
}

// The damaged object is a data key, because nodes repair a segment or a snapshot without an operator.
func TestDrillStorageDamaged(t *testing.T) {
	testenv.Exhaustive(t)
	t.Parallel()
	r := newRig(t)
	r.a.awaitSealed()
	key := r.objects("keys/*.json")[0]
	must(t, os.Truncate(key, 20))
	r.a.says(3, "verify --cluster shop --only storage") // instead of waiting for the daily scrub

	d := runbooks.Await(t, r.a.Command, condition.StorageDamaged)
	contains(t, d.Run("redoubt status"), filepath.Base(key))
	d.Do("move it out of the cluster's prefix", func() { must(t, os.Rename(key, r.s3.ObjectPath("damaged-key"))) })
	testenv.Eventually(t, 2*time.Minute+patience, "the key is stored again", func(context.Context) error {
		_, err := os.Stat(key)
		return err
	})
	d.Run("redoubt verify")
	d.Finish()
	r.survivesPowerFailure()
}

func TestDrillMirrorFailing(t *testing.T) {
	testenv.Exhaustive(t)
	t.Parallel()
	other := stores.StartVersityGW(t)
	r := startRig(newMachine(t, "a", testenv.Redoubt(t)), stores.StartVersityGW(t), cluster.MirrorArgs(t, other)...).withShop("--mirror-store", "other")
	other.Kill()
	r.app.write(r.a)

	d := runbooks.Await(t, r.a.Command, condition.MirrorFailing)
	contains(t, d.Run("redoubt status --cluster"), "connection refused")
	d.Do("restore the other region's bucket", other.Restart)
	d.Finish()
	r.healthy()
	for _, file := range r.objects("segments/*.seg") {
		testenv.Eventually(t, patience, "the mirror has the log", func(context.Context) error {
			_, err := os.Stat(other.ObjectPath(strings.TrimPrefix(file, r.s3.ObjectPath(""))))
			return err
		})
	}
}
