package operator

import (
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/internal/crypto/masterkey"
	"github.com/redoubtdb/redoubt/snapshot/keyring"
)

// changeClusterKey gives shop wrong keys. It then changes another cluster's key, takes that back, and deletes the file.
func changeClusterKey(w *world) {
	m, name := w.anyMachine(), w.newName("rekeyed")
	w.refused(m, "cluster update shop --kms-key-arn file:"+w.file("")+".missing", "no such file")
	w.refused(m, "cluster update shop --kms-key-arn file:"+w.file("a password"), "the key check failed")
	w.checkApplication(time.Now())

	first, second := w.file(strings.Repeat("01", 32)), w.file(strings.Repeat("02", 32))
	w.plainly(m, "cluster create %s --kms-key-arn file:%s --node-memory 64MiB --num-replicas-per-shard 1 --acl-name shop --wait", name, first)
	w.send(w.east, name, "SET", "kept", 1)
	for _, key := range []string{second, first} {
		w.do(m, "cluster update %s --kms-key-arn file:%s --wait", name, key)
		w.awaitDataKeyUnder(name, key)
	}
	w.must(os.Remove(second))
	w.plainly(m, "cluster restart %s --wait", name)
	w.checkKey(name, "kept")
	w.plainly(m, "cluster delete %s --skip-final-snapshot --wait", name)
}

// awaitDataKeyUnder waits until the key in a file has wrapped a cluster's newest data key.
func (w *world) awaitDataKeyUnder(name, path string) {
	file, err := masterkey.ReadFile(path)
	w.must(err)
	folder := w.east.s3.ObjectPath("prod/" + name + "/shards/0000/keys")
	w.await(healthCheck, "the data key is under the new master key", func(context.Context) error {
		all, err := os.ReadDir(folder)
		if len(all) == 0 {
			return fmt.Errorf("there is no data key: %v", err)
		}
		stored, err := os.ReadFile(folder + "/" + all[len(all)-1].Name())
		if record, _ := keyring.ParseRecord(stored); err == nil && !file.Has(record.Wrapped.Key) {
			err = fmt.Errorf("it is under %s", record.Wrapped.Key)
		}
		return err
	})
}

// restartWithoutBucket asks for a rolling restart just after the bucket has become unreachable.
func restartWithoutBucket(w *world) {
	w.await(healthCheck, "shop's nodes stay where they are", w.east.settled)
	for _, m := range w.east.machines {
		w.network.Cut(m.Host.Address, w.east.s3Address)
	}
	m := w.anyMachine()
	w.plainly(m, "cluster restart shop")
	m.AwaitOutput("cluster show shop", "keeps running, because it could not start again .* the bucket is unavailable")
	w.awaitWrites(20)
	for _, n := range w.shopNodes() {
		if n.Role != "primary" && n.Role != "replica" {
			w.violate(applicationCheck, "node %s has stopped serving: it is %s", n.Name, n.State)
		}
	}
	w.heal()
	w.await(healthCheck, "the restart finishes", w.east.settled)
}
