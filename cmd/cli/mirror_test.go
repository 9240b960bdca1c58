package cli

import (
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/control/controlstate"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/test/keytest"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// mirrorFixture is a running cluster, and a second region's etcd and S3 server.
type mirrorFixture struct {
	*layoutFixture
	second *stores.Etcd
}

// newMirrorFixture sets $TO to the flags for the second bucket. more are flags for every command.
func newMirrorFixture(t *testing.T, column int, more string) mirrorFixture {
	f := newLayoutFixture(t, column, stores.StartEtcd(t, 1, stores.EtcdOptions{}), "")
	other := newClusterWithoutEtcd(t).s3.URL()
	f.vars["TO"] = "--to s3://shop-redoubt/prod --to-path-style --to-endpoint " + other
	f.vars["S3"], f.vars["OTHER"] = f.vars["S3"]+" "+more, other+" "+more
	f.start(layouts[column].shards)
	f.setAll("old")
	f.markTime("OLD")
	return mirrorFixture{f, stores.StartEtcd(t, 1, stores.EtcdOptions{})}
}

// loseRegion points all later commands at the second region.
func (f mirrorFixture) loseRegion() {
	f.stopFrom(0)
	f.etcd, f.vars["S3"] = f.second, f.vars["OTHER"]
}

func (f mirrorFixture) inEtcd(op clientv3.Op) clientv3.OpResponse {
	f.t.Helper()
	resp, err := f.etcd.Client(f.t).Do(f.t.Context(), op)
	if err != nil {
		f.t.Fatal(err)
	}
	return resp
}

func (f mirrorFixture) wantOnly(prefix, name string) {
	f.t.Helper()
	if kvs := f.inEtcd(clientv3.OpGet(prefix, clientv3.WithPrefix())).Get().Kvs; len(kvs) != 1 || string(kvs[0].Key) != prefix+name {
		f.t.Errorf("etcd has %v, want only %s%s", kvs, prefix, name)
	}
}

func TestRecoveryFromTheMirrorOfAReshardedCluster(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	const users = "/redoubt/removed/users/"
	f := newMirrorFixture(t, 3, "--encrypt-snapshots --encryption-key "+keytest.File(t))
	f.inEtcd(clientv3.OpPut(users+"kept", "{}"))
	f.inEtcd(clientv3.OpPut(users+"revoked", "{}"))
	_, _, stop := runInBackground(t, f.args("mirror $TO")...)
	exitsWith(t, exit.OK, strings.Join(f.args("status --sample 0"), " "), "mirror +to s3://shop-redoubt/prod/removed/, lag")
	mustCLI(t, f.args("reshard --yes --shards 2")...)
	f.stopFrom(2)
	mustCLI(t, f.args("snapshot create --name backup")...)
	stop()
	f.inEtcd(clientv3.OpDelete(users + "revoked"))
	f.setAll("new")
	f.awaitSealed()
	f.check([]toolCase{
		tool("mirror", misused("--to s3://")),
		tool("mirror --to shop-redoubt/prod", missing("neither s3://bucket/prefix nor")),
		tool("mirror $TO --to-endpoint $S3", fails("the cluster's own folder")),
		tool("mirror $TO --once", prints("has every write")),
		tool("snapshot copy backup $TO", fails("belongs to a cluster or a mirror")),
		tool("snapshot copy backup $TO --to s3://shop-redoubt/archive", prints("Copied snapshot backup")),
		tool("mirror $TO --forget", prints("!.")),
		tool("status --sample 0", prints("!mirror")),
	})
	again := f.args("mirror $TO")
	f.vars["S3"] = f.vars["OTHER"]
	f.check([]toolCase{tool("recover", fails("recover a mirror into an empty etcd"))})

	f.loseRegion()
	f.check([]toolCase{
		tool("recover", prints(`Shards \[2\] were removed`, "the mirror is stopped")),
		tool("snapshot verify backup", prints("ok, shard 1")),
		tool("snapshot import --cluster drill --from-cluster $NAME --from-store s3://shop-redoubt/archive --from-snapshot backup", prints("keys +3,")),
	})
	f.wantOnly(users, "kept")
	f.start(2)
	f.wantValues("new", "new", "new")
	f.check([]toolCase{tool("restore --at $OLD --match foo --overwrite --yes", prints("1 key"))})
	f.wantValues("new", "new", "old")
	exitsWith(t, exit.Failed, strings.Join(again, " "), "redoubt: the destination was recovered")
}

func TestRecoveryOfAControlPlaneFromAMirror(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	const tokens = "/redoubt-control/tokens/"
	f, key := newMirrorFixture(t, 0, ""), keytest.File(t)
	state, err := controlstate.Open(t.Context(), controlstate.Config{Etcd: f.etcd.Client(t), Keys: keytest.Open(t, key), Store: s3segments.Config{
		URL: "s3://shop-redoubt/prod", Endpoint: strings.TrimSpace(f.vars["S3"]), PathStyle: true,
	}})
	if err != nil {
		t.Fatal(err)
	}
	defer state.Close()
	f.awaitSealed()
	mustCLI(t, f.args("snapshot create")...) // so that the mirror gets no segment
	for _, op := range []clientv3.Op{clientv3.OpPut(tokens+"kept", "{}"), clientv3.OpPut(tokens+"revoked", "{}"), clientv3.OpDelete(tokens + "revoked")} {
		f.inEtcd(op)
		if err := state.Save(t.Context()); err != nil {
			t.Fatal(err)
		}
		mustCLI(t, f.args("mirror --once $TO")...)
	}
	f.loseRegion()
	f.check([]toolCase{
		tool("recover --all --yes --encryption-key "+key, prints("recovered from a mirror")),
		tool("recover --all --yes --encryption-key "+key, prints("Nothing needs a recovery")),
	})
	f.wantOnly(tokens, "kept")
	f.start(1)
	f.wantValues("old", "old", "old")
}
