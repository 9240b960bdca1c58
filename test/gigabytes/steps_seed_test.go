package gigabytes

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"
)

const (
	copyName     = "copy"
	rdbObject    = "prod/dump.rdb"
	snapshotName = "monday"
	fromSnapshot = "--acl-name " + username + " --snapshot-name " + snapshotName
)

// createCopy returns the command that seeds a cluster. It has no replicas, because only one server has room.
func (s *site) createCopy(shards int, sourceFlags string) string {
	return fmt.Sprintf("cluster create %s %s --num-shards %d --num-replicas-per-shard 0 --node-memory %d --wait",
		copyName, sourceFlags, shards, nodeMemory(s.Size, shards))
}

// seed measures the creation of a cluster until it serves, and deletes it after the comparison.
func (tr *trial) seed(r *region, shards int, sourceFlags string, writeTo ...string) {
	tr.t.Cleanup(func() { r.deleteCluster(tr.t, copyName) })
	tr.measureWithWritesTo(append(writeTo, "neighbour"), func(t *testing.T) { r.run(t, "%s", tr.createCopy(shards, sourceFlags)) })
	tr.compareCluster(r, copyName, shards)
}

func seedFromRDB(shards int) func(*trial) {
	return func(tr *trial) {
		tr.uploadRDB(tr.t)
		tr.seed(tr.east, shards, fmt.Sprintf("--acl-name %s --snapshot-uris %s", username, tr.eastS3.URL(rdbObject)))
	}
}

// uploadRDB puts the source's RDB file into the bucket, until the test ends.
func (s *site) uploadRDB(t *testing.T) {
	must(t, dialRedis(t, s.source).Save(t.Context()).Err())
	path := filepath.Join(s.source.Dir(), "dump.rdb")
	defer os.Remove(path)
	file, err := os.Open(path)
	must(t, err)
	defer file.Close()

	key := rdbObject
	_, err = s.eastS3.Client().PutObject(t.Context(), &s3.PutObjectInput{Bucket: &s.eastS3.Bucket, Key: &key, Body: file})
	must(t, err)
	t.Cleanup(func() { must(t, os.Remove(s.eastS3.ObjectPath(key))) })
}

func seedFromSnapshot(shards int) func(*trial) {
	return func(tr *trial) {
		tr.needShop(tr.t)
		if !tr.hasSnapshot {
			tr.east.run(tr.t, "snapshot create %s --cluster shop", snapshotName)
			tr.hasSnapshot = true
		}
		tr.seed(tr.east, shards, fromSnapshot, "shop")
	}
}

// seedFromTime restores the moment before a mistake, which the new cluster must not have.
func seedFromTime(shards int) func(*trial) {
	return func(tr *trial) {
		tr.needShop(tr.t)
		shop := tr.east.dial(tr.t, "shop")
		moment := time.Now().Truncate(time.Millisecond).Add(time.Millisecond)
		time.Sleep(time.Until(moment.Add(time.Millisecond))) // the log's times are whole milliseconds
		must(tr.t, shop.Set(tr.t.Context(), "mistake", 1, 0).Err())
		defer func() { must(tr.t, shop.Del(tr.t.Context(), "mistake").Err()) }()

		tr.seed(tr.east, shards, "--restore-from shop --at "+moment.Format(time.RFC3339Nano), "shop")
	}
}
