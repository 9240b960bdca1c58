package operator

import (
	"context"
	"fmt"
	"regexp"
	"syscall"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/test/oidcstub"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func failOver(w *world) {
	m := w.anyMachine()
	w.do(m, "failover --cluster shop %s", m.viaAPI())
	w.do(w.anyMachine(), "failover --cluster shop")
	w.try(w.anyMachine(), "failover --cluster archive")          // it has no replica
	w.do(w.anyMachine(), "repair --cluster shop --keep primary") // nothing differs
	w.do(w.anyMachine(), "repair --cluster archive --keep log")
}

// manageBackups replaces the backups with a new one.
func manageBackups(w *world) {
	m, old, name := w.anyMachine(), w.availableBackups(), w.newBackup()
	w.do(m, "snapshot create %s --cluster shop %s", name, m.viaAPI())
	w.do(m, "snapshot update %s --tags keep=yes", name)
	extra := w.newName("extra")
	w.plainly(m, "snapshot create %s --cluster shop", extra)
	w.do(m, "snapshot update %s --tags keep=no", extra)
	w.do(m, "snapshot delete %s --cluster shop", extra)
	for _, name := range old {
		w.do(m, "snapshot delete %s %s", name, m.viaAPI())
		delete(w.backups, name)
	}
}

// cleanUp deletes as much as the direct commands allow.
func cleanUp(w *world) {
	m, name := w.anyMachine(), w.newName("direct")
	w.do(m, "snapshot create --cluster shop --name %s", name)
	w.do(m, "snapshot copy %s --cluster shop %s", name, w.west.storeFlags("to", name))
	w.do(m, "snapshot gc --cluster shop --keep-snapshots 1 --log-retention 0 --delete-named")
	for _, name := range append(w.availableBackups(), name) {
		w.try(m, "snapshot rm %s --cluster shop", name)
	}
}

func manageLogins(w *world) {
	m, name := w.anyMachine(), w.newName("login")
	w.do(m, "user create %s --access-string on --password-file %s", name, w.file("a-password-that-is-long-enough"))
	w.do(m, "acl create %s --user-names shop", name)
	w.do(m, "acl update %s --user-names shop,%[1]s", name)
	w.do(m, "issuer create %s --url https://issuer.example --keys-file %s", name, w.file(oidcstub.NewOffline(w.t, "https://issuer.example").Keys()))
	w.do(m, "user update %s --issuer %[1]s --audience redoubt --subject app", name)
	w.do(m, "issuer update %s --tags team=shop", name)
	w.try(m, "issuer delete %s", name) // it is in use
	w.do(m, "user update %s --access-string off", name)
	w.try(m, "acl delete shop") // both are in use
	w.try(m, "user delete shop")
	w.do(m, "acl delete %s", name)
	w.do(m, "user delete %s", name)
	w.do(m, "issuer delete %s", name)
	w.do(m, "token revoke %s", w.find(`"id": *"([^"]+)"`, w.do(m, "token create --role operate --json")))
	w.do(m, "control admit %s %s", name, m.etcdFlags())
	w.do(m, "control admit --revoke %s %s", name, m.etcdFlags())
}

// changeParameters restarts shop's nodes twice, because io-threads cannot change at run time.
func changeParameters(w *world) {
	m, name := w.anyMachine(), w.newName("parameters")
	usual := w.find(`"parameter_group_name": *"([^"]*)"`, w.plainly(m, "cluster show shop --json"))
	w.do(m, "parameter-group create %s --parameters io-threads=2", name)
	w.planned(m, "cluster update shop --parameter-group-name %s --wait", name)
	w.do(m, "parameter-group update %s --parameters maxclients=500", name)
	w.try(m, "parameter-group delete %s", name) // it is in use
	w.planned(m, "cluster update shop --parameter-group-name=%s --wait", usual)
	w.do(m, "parameter-group delete %s", name)
}

// setParameters gives shop a new parameter group.
func (w *world) setParameters(m *machine, parameters string) (group string, revert func()) {
	group = w.newName("parameters")
	usual := w.find(`"parameter_group_name": *"([^"]*)"`, w.plainly(m, "cluster show shop --json"))
	w.plainly(m, "parameter-group create %s --parameters %s", group, parameters)
	w.plainly(m, "cluster update shop --parameter-group-name %s --wait", group)
	return group, func() {
		w.plainly(m, "cluster update shop --parameter-group-name=%s --wait", usual)
		w.plainly(m, "parameter-group delete %s", group)
	}
}

// resize shrinks shop's nodes, restarts them, and grows them again.
func resize(w *world) {
	w.planned(w.anyMachine(), "cluster update shop --node-memory 192MiB --wait")
	w.planned(w.anyMachine(), "cluster restart shop --wait")
	w.planned(w.anyMachine(), "cluster update shop --node-memory %s --wait", shopMemory)
}

func rotateKeys(w *world) {
	w.do(w.anyMachine(), "wal rotate-key --cluster shop")
	w.try(w.anyMachine(), "cluster rotate-ca shop --wait") // an earlier rotation may still overlap
	w.do(w.anyMachine(), "server renew")
}

func undoDeletion(w *world) {
	key := w.newName("deleted")
	w.send(w.east, "shop", "SET", key, 1)
	w.awaitWrites(5)
	before := time.Now().UTC().Format(time.RFC3339Nano)
	w.awaitWrites(5)
	w.send(w.east, "shop", "DEL", key)
	w.do(w.anyMachine(), "restore --cluster shop --at %s --yes", before)
	w.checkKey("shop", key)
}

// undoClusterDeletion deletes a cluster right after a write, and restores it from its final snapshot.
func undoClusterDeletion(w *world) {
	m, name := w.anyMachine(), w.newName("precious")
	w.do(m, "cluster create %s --deletion-protection --acl-name shop --wait %s", name, small)
	w.refused(m, "cluster delete "+name, "deletion protection")
	w.do(m, "cluster update %s --deletion-protection=false --wait", name)
	w.send(w.east, name, "SET", "last", 1)
	restore := regexp.MustCompile(`cluster create .*`).FindString(w.do(m, "cluster delete %s --wait", name))
	final := w.find(`(`+name+`-final-\w+)`, w.plainly(m, "snapshot ls"))
	if restore == "" && (w.modifier == interrupted || w.modifier == cutOff) { // the first attempt has done the work
		restore = fmt.Sprintf("cluster create %s --snapshot-name %s --acl-name shop --wait %s", name, final, small)
	}
	w.plainly(m, "%s", restore)
	w.plainly(m, "snapshot delete %s", final) // as its expiry does
	w.checkKey(name, "last")
	w.do(m, "cluster delete %s --skip-final-snapshot --wait", name)
}

// reshard changes a cluster's shards through the control plane, and also behind its back.
func reshard(w *world) {
	m, name, keys := w.anyMachine(), w.newName("sharded"), []string{"a", "b", "c", "d", "e", "f"}
	w.do(m, "cluster create %s --num-shards 2 --acl-name shop --wait %s", name, small)
	for _, key := range keys {
		w.send(w.east, name, "SET", key, 1)
	}
	w.try(m, "reshard --cluster %s --rebalance memory --yes", name)
	w.try(m, "reshard --cluster %s --cancel", name)
	// This is not refused: it starts, and fails when the control plane takes over to revert it.
	w.execute(m, "reshard --shards 1 --yes --cluster "+name, patience, syscall.SIGINT)
	w.await(healthCheck, "the control plane has reverted the resharding", w.east.settled)
	w.planned(m, "cluster update %s --num-shards 1 --wait", name)
	for _, key := range keys {
		w.checkKey(name, key)
	}
	w.do(m, "cluster delete %s --wait", name)
}

// importRedis migrates into a new cluster, after naming the busy one by mistake.
func importRedis(w *world) {
	source := testenv.StartRedis(w, "--repl-diskless-sync-delay", "0")
	defer source.Kill()
	client := redis.NewClient(&redis.Options{Addr: source.Addr})
	defer client.Close()
	w.must(client.Set(context.Background(), "imported", 1, 0).Err())
	m, name, from := w.anyMachine(), w.newName("imported"), fmt.Sprint("--from redis://", w.network.Expose(source.Addr))

	w.try(m, "import --to shop --switch %s", from)
	w.try(m, "import --cancel --cluster shop %s", m.viaAPI())
	w.try(m, "export --cluster shop --switch --to redis://%s", w.network.Expose(source.Addr)) // it is no replica
	w.try(m, "export --cluster shop --cancel")
	w.plainly(m, "cluster create %s --acl-name shop --wait %s", name, small)
	w.do(m, "import --cluster %s %s %s", name, from, m.viaAPI())
	w.do(m, "import --cancel --cluster %s %s", name, m.viaAPI())
	w.do(m, "import --cluster %s %s %s", name, from, m.viaAPI())
	w.do(m, "import --switch --cluster %s %s", name, m.viaAPI())
	w.try(m, "import --cancel --cluster %s %s", name, m.viaAPI()) // too late
	w.checkKey(name, "imported")
	w.plainly(m, "cluster delete %s --wait", name)
}

// mistakeTheTarget runs commands that are meant for an empty, lost or standby cluster on a healthy primary.
func mistakeTheTarget(w *world) {
	m := w.anyMachine()
	w.try(m, "snapshot import --cluster archive --from-cluster shop --from-snapshot %s", w.availableBackups()[0])
	w.try(m, "standby create --cluster shop %s", w.west.storeFlags("from", "prod"))
	w.try(m, "mirror --once --cluster shop %s", w.east.storeFlags("to", "prod"))
	w.try(m, "promote --cluster shop --allow-data-loss --yes")
	w.try(m, "recover --cluster shop")
	w.try(m, "recover --all --yes --force --allow-data-loss")
	w.try(m, "cluster create shop")
	w.try(m, "upgrade finalize --cluster shop")
	w.try(m, "upgrade rollback --cluster shop --wait")
	w.try(m, "reshard --cluster shop --shards 2 --yes")
}

// manageEtcds registers the only etcd under a second name, and tries to retire it.
func manageEtcds(w *world) {
	m := w.anyMachine()
	w.try(m, "etcd add second %s", m.State().Self.ClientURL())
	w.try(m, "etcd drain main")
	w.try(m, "etcd remove main")
	w.do(m, "etcd undrain main")
}
