package release

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/member"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// awaitCondition waits for the code by which an operator finds a runbook.
func (in *installation) awaitCondition(t *testing.T, code string) {
	t.Helper()
	awaitJSON(t, in.hosts[0], "status", func(s json.RawMessage) bool { return strings.Contains(string(s), `"`+code+`"`) })
}

// operate follows the sections that need no fault. A release cannot be made to corrupt its memory, so that includes the repair.
func (in *installation) operate(t *testing.T) {
	for _, section := range []string{healthSection, failoverSection, parametersSection, restartSection, revokeSection, snapshotsSection} {
		in.follow(t, section, in.all())
		in.awaitHealthy(t)
	}
	in.app.do(t, "config get head-limit", fmt.Sprint("head-limit\n", 512<<20))
	in.hosts[0].enter(t, "redoubt snapshot verify monday --cluster shop")
	contains(t, in.follow(t, repairSection, in.all()), "nothing was changed")
}

func (in *installation) undo(t *testing.T) {
	in.app.do(t, "set user:1 right", "OK")
	in.verifyWrites(t) // the log has entries on both sides of the moment
	before := time.Now().UTC().Format("2006-01-02T15:04:05.000Z")
	in.verifyWrites(t)
	await(t, "", in.app.shell(in.app.cli+"del user:1")...)
	in.app.do(t, "exists user:1", "0")
	in.follow(t, undoSection, in.all(), "-10m", before)
	in.app.do(t, "get user:1", "right")
	in.follow(t, drillSection, in.all(), "-10m", before)
}

func (in *installation) changeAddress(t *testing.T) {
	moved := in.hosts[2]
	moved.setAddress(t, newAddress())
	in.follow(t, addressSection, in.all(), "NEW", moved.address)
	in.setHosts(t, in.hosts...)
}

func (in *installation) loseQuorum(t *testing.T) {
	for _, h := range in.hosts[1:] {
		h.enter(t, "systemctl stop redoubt-server")
	}
	in.awaitCondition(t, "NoQuorum")
	in.follow(t, quorumSection, in.all())
}

func (in *installation) fillEtcd(t *testing.T) {
	for _, h := range in.hosts {
		h.enter(t, "systemctl stop redoubt-server; redoubt server --etcd-quota 128MiB")
	}
	a := in.hosts[0]
	etcd, err := member.Dial(home.Dir(a.path(serverDir)), "https://"+a.address+":2379")
	check(t, err)
	defer etcd.Close()
	keys := 0
	testenv.Eventually(t, patience, "etcd is full", func(ctx context.Context) error {
		keys++
		if _, err := etcd.Put(ctx, fmt.Sprint("filler/", keys), strings.Repeat("x", 1<<20)); !errors.Is(err, rpctypes.ErrNoSpace) {
			return fmt.Errorf("put %d: %v", keys, err)
		}
		return nil
	})
	in.awaitCondition(t, "EtcdSpace")
	for _, h := range in.hosts {
		in.follow(t, fullSection, prompts{"a": h})
		awaitJSON(t, h, "server ls", func(l serverList) bool { return l.Redundant })
	}
	in.awaitHealthy(t)
	_, err = etcd.Delete(t.Context(), "filler/", clientv3.WithPrefix())
	check(t, err)
}

func (in *installation) revokeAccessKeys(t *testing.T) {
	in.s3.ReplaceKeys(in.s3.AccessKey+"2", in.s3.SecretKey+"2")
	in.awaitCondition(t, "BucketUnreachable")
	in.verifyWrites(t)
	write(t, in.home+"/keys.env", "AWS_ACCESS_KEY_ID="+in.s3.AccessKey+"\nAWS_SECRET_ACCESS_KEY="+in.s3.SecretKey+"\n")
	in.follow(t, accessKeysSection, in.all())
	in.awaitSealed(t)
}

// rotate leaves the operator only the new master key, which a later rebuild uses.
func (in *installation) rotate(t *testing.T) {
	before := map[string]string{}
	for _, h := range in.hosts {
		for _, name := range []string{home.CA, home.PeerCA, home.Token, home.MasterKey} {
			path := h.path(serverDir + "/" + name)
			before[path] = read(t, path)
		}
	}
	in.follow(t, authoritiesSection, in.all())
	in.awaitHealthy(t)
	in.follow(t, masterKeySection, in.all())
	for path, old := range before {
		if read(t, path) == old {
			t.Errorf("%s has not changed", path)
		}
	}
	in.hosts[0].enter(t, "mv new.key master.key")
}

// restoreEtcd gives all members their data from before some acknowledged writes.
func (in *installation) restoreEtcd(t *testing.T) {
	const data = serverDir + "/" + home.EtcdMember
	for _, h := range in.hosts {
		h.enter(t, "systemctl stop redoubt-server; cp -a "+data+" /srv/backup; redoubt server")
	}
	in.awaitHealthy(t)
	in.awaitSealed(t)
	for _, line := range []string{"systemctl stop redoubt-server", "rm -r " + data + "; mv /srv/backup " + data + "; systemctl start redoubt-server"} {
		for _, h := range in.hosts {
			h.enter(t, line)
		}
	}
	in.awaitCondition(t, "EtcdDataLost")
	in.follow(t, recoverSection, in.all())
}

func (in *installation) damageSnapshot(t *testing.T) {
	const verify = "redoubt snapshot verify"
	a := in.hosts[0]
	a.enter(t, "redoubt snapshot create truncated --cluster shop")
	check(t, os.Truncate(in.s3.ObjectPath("prod/shop/snapshots/truncated/0000.rdb"), 10))
	contains(t, in.follow(t, damagedSection, in.all(), verify, "! "+verify), "truncated")
	a.enter(t, verify+" fresh --cluster shop")
}

// loseSegment deletes the newest segment. The nodes can then restart only from the saved memory.
func (in *installation) loseSegment(t *testing.T) {
	in.awaitSealed(t)
	segments, err := filepath.Glob(in.s3.ObjectPath("prod/shop/shards/0000/segments/*.seg"))
	if len(segments) == 0 {
		t.Fatalf("no segments: %v", err)
	}
	check(t, os.Remove(slices.Max(segments)))
	in.awaitCondition(t, "LogGap") // LogIncomplete ends as soon as a node has saved its memory
	host, replica := in.findNode(t, "shop", "replica")
	in.follow(t, memorySection, prompts{"a": host}, "NODE", replica)
	in.follow(t, restartSection, in.all())
}

// loseMasterKey saves a node's memory on a host without the key, and imports the file.
func (in *installation) loseMasterKey(t *testing.T) {
	const key = serverDir + "/" + home.MasterKey
	host, replica := in.findNode(t, "shop", "replica")
	host.enter(t, "mv "+key+" /srv/key")
	in.verifyWrites(t)
	in.follow(t, memorySection, prompts{"a": host}, "NODE", replica+" plain --encryption-key= --encrypt-snapshots=false")
	host.enter(t, "mv /srv/key "+key)
	const file = "prod/shop/snapshots/plain/0000.rdb"
	contains(t, read(t, in.s3.ObjectPath(file)), "visits")
	printed := host.enter(t, "redoubt cluster create saved --snapshot-uris "+in.s3.URL(file)+" --wait; redoubt cluster connection saved")
	saved := application{serverHost: in.app.serverHost}
	saved.use(t, "-u '"+printedURL.FindString(printed)+"' --cacert saved-ca.pem")
	saved.do(t, "scard visits", fmt.Sprint(in.app.written))
	host.enter(t, "redoubt cluster delete saved --wait")
}
