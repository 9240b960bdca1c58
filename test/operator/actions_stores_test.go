package operator

import (
	"cmp"
	"flag"
	"io/fs"
	"os"
	"strings"
	"testing/fstest"
	"time"

	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/s3segments/damage"
	"github.com/redoubtdb/redoubt/s3segments/storeurl"
)

// Steps that change the files of the S3 server need s3.
var storesFlag = flag.String("stores", "s3,s3", "the object stores of the east and the west, each s3, gs or azblob")

func (w *world) newRegions() (east, west *region) {
	first, second, _ := strings.Cut(*storesFlag, ",")
	return w.newRegion("east", storeurl.Service(first)), w.newRegion("west", storeurl.Service(cmp.Or(second, first)))
}

// cloudEnv is what each machine has from its cloud: a metadata service, and the keys of a mirror on S3.
func (w *world) cloudEnv(r *region) (env []string) {
	for _, each := range []*region{w.east, w.west, r} { // the last value counts
		if env = append(env, each.bucket.IdentityEnv()...); each.s3 != nil && r.s3 == nil {
			env = append(env, each.s3.Env()...)
		}
	}
	return env
}

// files returns the bucket's objects. From an emulator, only requests to stop and records of damage have their content.
func (w *world) files(r *region) fs.FS {
	if r.s3 != nil {
		return os.DirFS(r.s3.ObjectPath(""))
	}
	ctx, all := w.t.Context(), fstest.MapFS{}
	store, err := s3segments.OpenStore(ctx, r.bucket.Config(""))
	w.must(err)
	defer store.Close()
	w.must(store.List(ctx, "", func(o s3segments.ObjectInfo) error {
		if all[o.Key] = (&fstest.MapFile{ModTime: o.LastModified}); strings.Contains(o.Key, "/rescue/request-") || strings.Contains(o.Key, damage.Prefix) {
			all[o.Key].Data, _ = store.Get(ctx, o.Key) // it may have been deleted meanwhile
		}
		return nil
	}))
	return all
}

// changeCloudKey replaces the key of a bucket on Google or Azure, and then changes to the machines' identities and back.
func changeCloudKey(w *world) {
	b, m := w.east.bucket, w.anyMachine()
	first, second := w.file(b.Keys[0]), w.file(b.Keys[1])
	w.refused(m, "server set --access-keys "+w.file("AWS_ACCESS_KEY_ID=a\nAWS_SECRET_ACCESS_KEY=b"), "--access-keys")
	w.refused(m, "server set --store-encryption AES256", "no options for server-side encryption")
	restore := b.Revoke(1)
	w.refused(m, "server set --access-keys "+second, "the bucket cannot be read")
	restore()

	w.do(m, "server set --access-keys %s", second)
	w.must(os.Rename(second, b.KeyFile)) // the west's
	restore = b.Revoke(0)
	w.awaitWrites(5)
	w.checkStandby(w.west) // which has them only from the bucket
	restore()
	w.must(os.Rename(w.file(b.Keys[0]), b.KeyFile))

	w.do(m, "server set --access-keys none") // the founder has the first key in its environment
	w.do(m, "server apply")
	restore = b.Revoke(1)
	w.do(m, "cluster restart shop --wait")
	restore()
	w.do(m, "server set --access-keys %s", first)
}

// restorePointInTime creates a cluster from shop as it was between two writes.
func restorePointInTime(w *world) {
	m, name := w.anyMachine(), w.newName("past")
	w.send(w.east, "shop", "SET", name, 1)
	earlier := w.ledger.acknowledged()
	w.awaitWrites(5)
	at := time.Now().UTC().Format(time.RFC3339Nano)
	w.awaitWrites(5)
	w.send(w.east, "shop", "DEL", name)
	w.checkStandby(w.west) // so the log is read from the bucket
	w.plainly(m, "cluster create %s --restore-from shop --at %s --acl-name shop --wait %s", name, at, small)
	w.checkKey(name, name)
	if lost := w.missing(w.east, name, earlier); len(lost) > 0 {
		w.violate(backupsCheck, "shop as of %s lacks %s", at, describe(lost))
	}
	w.plainly(m, "cluster delete %s --skip-final-snapshot --wait", name)
}

// rebuildFromBucket loses all machines of the east. Only writes that had not reached the bucket may be lost.
func rebuildFromBucket(w *world) {
	w.checkStandby(w.west)
	w.checkVerdict(w.east)
	w.east.stopApplication()
	w.destroy(w.east.machines...)
	m := w.found(w.east, "--rebuild", "--encryption-key", w.masterKey)
	w.join(w.east)
	w.join(w.east)
	w.plainly(m, "recover --all --yes --allow-data-loss")
	w.awaitHealth()
	w.deployApplication(w.east)
}
