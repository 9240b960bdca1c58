package operator

import (
	"path/filepath"
	"strings"

	"github.com/redoubtdb/redoubt/wal/level"
)

// rotationPatience covers the restarts of all servers and clusters, and a primary's wait for a node that was replaced.
const rotationPatience = 2*patience + level.Memory

// changeSettings sets the access keys that the bucket already has, because the other region uses them too.
func changeSettings(w *world) {
	if w.east.s3 == nil {
		changeCloudKey(w)
		return
	}
	w.try(w.anyMachine(), "server set --access-keys %s", w.file("AWS_ACCESS_KEY_ID=wrong\nAWS_SECRET_ACCESS_KEY=wrong"))
	w.try(w.anyMachine(), "server set --store-endpoint %s", w.west.bucket.Endpoint) // another installation's
	w.do(w.anyMachine(), "server set --access-keys %s", w.file(strings.Join(w.east.s3.Env(), "\n")))
	w.do(w.anyMachine(), "server apply")
	w.do(w.anyMachine(), "cluster restart shop --wait")
}

// rotateSecrets follows the runbook for a machine in the wrong hands.
func rotateSecrets(w *world) {
	w.do(w.anyMachine(), "server token revoke --all")
	w.do(w.anyMachine(), "server rotate ca")
	w.do(w.anyMachine(), "server rotate ca --confirm")
	w.do(w.anyMachine(), "server rotate tokens")

	key := filepath.Join(w.dir, w.newName("key"))
	confirm := "server rotate master-key --confirm " + key
	w.do(w.anyMachine(), "server rotate master-key --out %s", key)
	if r := w.attempt(w.anyMachine(), confirm); r.code == 0 {
		w.Fatalf("the east uses a key that its standby lacks")
	}
	w.do(w.west.reachable(), "server rotate master-key --from %s", key)
	w.do(w.anyMachine(), "%s", confirm)
	w.checkStandby(w.west) // with a key that its nodes have received while running
	w.do(w.west.reachable(), "%s", confirm)
	w.masterKey = "file:" + key
	for _, m := range w.east.machines {
		m.firstDisk = w.saveDisk(m) // the rotation has locked earlier images out
	}
}
