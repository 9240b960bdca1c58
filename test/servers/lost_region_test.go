package servers

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/member"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/kmsstub"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// kmsRegions is a server that mirrors its shop, and a machine in a second region. Each has its replica of a KMS key.
type kmsRegions struct {
	east, west     *machine
	eastS3, westS3 *stores.S3
	kms            *kmsstub.Server
	westKey        string
	app            *application
}

const smallCluster = " --num-replicas-per-shard 0 --node-memory 256MiB"

func startKMSRegions(t *testing.T) *kmsRegions {
	program := testenv.Redoubt(t)
	r := &kmsRegions{eastS3: stores.StartVersityGW(t), westS3: stores.StartVersityGW(t), kms: kmsstub.Start(t)}
	r.east, r.west = newMachine(t, "east", program), newMachine(t, "west", program)
	r.east.Export(r.kms.Env()...)
	r.west.Export(r.kms.Env()...)
	arns := r.kms.NewMultiRegionKey("us-east-1", "us-west-2")
	r.east.Start(r.east.InitArgs(r.eastS3, append(cluster.MirrorArgs(t, r.westS3), "--encryption-key", "awskms:"+arns[0])...)...).AwaitReady()
	r.westKey, r.app = "awskms:"+arns[1], r.east.createShop(strings.Fields("--mirror-store other"+smallCluster)...)
	r.app.write(r.east)
	return r
}

// awaitMirror returns the prefix of both regions once everything is mirrored.
func (r *kmsRegions) awaitMirror(t *testing.T) string {
	prefix := strings.TrimPrefix(r.east.State().Shared.Store, r.eastS3.URL(""))
	testenv.Eventually(t, patience, "the control plane's mirror has the installation", func(context.Context) error {
		_, err := os.Stat(r.westS3.ObjectPath(prefix + "/shop/mirror/_server/generations/0000000001.json"))
		return err
	})
	r.east.AwaitOutput("wal ls --cluster shop --json", `"head": \{[^}]*"entries": 0`)
	r.east.Run(0, "mirror", "--cluster", "shop", "--once", "--to", r.westS3.URL(prefix), "--to-endpoint", r.westS3.Endpoint, "--to-path-style")
	return prefix
}

// loseEast destroys the first region. The test fails if its KMS is asked again.
func (r *kmsRegions) loseEast(t *testing.T) {
	r.east.PowerOff()
	r.eastS3.Kill()
	asked := r.kms.LoseRegion("us-east-1")
	t.Cleanup(func() {
		if asked() > 0 {
			t.Errorf("the lost region's KMS got %d requests", asked())
		}
	})
}

func (r *kmsRegions) rebuildInWest() {
	west := r.west
	west.Start(west.InitArgs(r.westS3, "--rebuild", "--encryption-key", r.westKey)...).AwaitReady()
	west.says(0, "recover --all --yes --allow-data-loss", "recovered from a mirror")
	r.app.write(west)
	west.AwaitOutput("cluster ls", "shop available")
}

func (r *kmsRegions) restartWest() {
	r.west.PowerOff()
	r.west.Start().AwaitReady()
	r.app.write(r.west)
}

// The machine, the bucket and the KMS of a region are lost. The application keeps its data, its login and its CA.
func TestLostRegionIsRebuiltFromItsMirror(t *testing.T) {
	step, r := steps(t), startKMSRegions(t)
	r.awaitMirror(t)
	r.loseEast(t)

	step("the rebuild")
	r.rebuildInWest()
}

func TestRebuildFromAMirrorWithoutTheFirstKMS(t *testing.T) {
	testenv.Exhaustive(t)
	step, r := steps(t), startKMSRegions(t)
	ca := r.east.rotateCAs()
	r.east.says(0, "snapshot create before --cluster shop")
	prefix, west := r.awaitMirror(t), r.west

	step("a region that does not answer, but still mirrors, is not replaced")
	must(t, syscall.Kill(r.east.PID(), syscall.SIGSTOP)) // only the supervisor
	west.refuses("still mirroring cluster shop", west.InitArgs(r.westS3, "--rebuild", "--encryption-key", r.westKey)...)
	if _, err := os.Stat(r.westS3.ObjectPath(prefix + "/_server")); !os.IsNotExist(err) {
		t.Errorf("the refused rebuild has written to the bucket: %v", err)
	}
	r.loseEast(t)

	step("the rebuild keeps the data, the login and the CAs")
	west.refuses("not this installation's master key", west.InitArgs(r.westS3, "--rebuild", "--encryption-key", r.kms.NewMultiRegionKey("us-west-2")[0])...)
	r.rebuildInWest()
	contains(t, west.read(home.CA), ca)

	step("restarts and snapshots need only this region")
	r.restartWest()
	west.says(0, "snapshot create after --cluster shop")
	west.says(0, "cluster create copy --snapshot-name before --acl-name shop --wait"+smallCluster)
}

func TestStandbyFromAMirrorWithoutTheFirstKMS(t *testing.T) {
	testenv.Exhaustive(t)
	step, r := steps(t), startKMSRegions(t)
	west := r.west
	west.Start(west.InitArgs(r.westS3, "--encryption-key", r.east.State().Shared.Key)...).AwaitReady()
	west.PowerOff()
	r.awaitMirror(t)
	r.loseEast(t)

	step("a server that was installed with the other region's ARN takes its own")
	west.Start("--encryption-key", r.westKey).AwaitReady()

	step("it takes the mirror over")
	west.says(0, "standby create --cluster shop --mirror-store none"+smallCluster, "was created")
	west.says(0, "promote --cluster shop --allow-data-loss --yes", "primary")
	r.app.options.TLSConfig.RootCAs.AppendCertsFromPEM([]byte(west.shop().CACertificate))
	r.app.write(west)
	r.restartWest()
}

func TestDeposedServerStopsWithoutItsControlPlane(t *testing.T) {
	testenv.Exhaustive(t)
	step, r := steps(t), startKMSRegions(t)
	east, west := r.east, r.west
	west.Start(west.InitArgs(r.westS3, append(cluster.MirrorArgs(t, r.eastS3), "--encryption-key", r.westKey)...)...).AwaitReady()
	west.says(0, "standby create --cluster shop --mirror-store other"+smallCluster)
	west.AwaitOutput("history orders --cluster shop", "SADD orders 1")

	step("the west is promoted while the east's control plane hangs and its KMS is gone")
	pid, err := strconv.Atoi(strings.TrimSpace(east.read(home.Run + "/control.pid")))
	must(t, err)
	must(t, syscall.Kill(pid, syscall.SIGSTOP))
	defer func() { must(t, syscall.Kill(pid, syscall.SIGCONT)) }()
	r.kms.LoseRegion("us-east-1")
	west.says(0, "promote --cluster shop --allow-data-loss --yes", "primary")
	etcd, err := member.Dial(east.Dir, east.State().Self.ClientURL())
	must(t, err)
	defer etcd.Close()
	testenv.Eventually(t, patience, "the east is fenced", func(ctx context.Context) error {
		if st, err := etcdfence.Open(etcd, "shop", 0, etcdfence.Options{}).State(ctx); st.Sealed.Mode.Phase != etcdfence.Fenced {
			return fmt.Errorf("it is %v: %v", st.Sealed.Mode.Phase, err)
		}
		return nil
	})
	r.app.options.TLSConfig.RootCAs.AppendCertsFromPEM([]byte(west.shop().CACertificate))
	r.restartWest()
}

func TestRebuildFromTheMirrorOfAPromotedCluster(t *testing.T) {
	testenv.Exhaustive(t)
	step, r := steps(t), startKMSRegions(t)
	west, north, northS3 := r.west, newMachine(t, "north", testenv.Redoubt(t)), stores.StartVersityGW(t)
	west.Start(west.InitArgs(r.westS3, append(cluster.MirrorArgs(t, northS3), "--encryption-key", r.westKey)...)...).AwaitReady()
	prefix := r.awaitMirror(t)
	r.loseEast(t)

	step("the west takes over, and mirrors to the north")
	west.says(0, "standby create --cluster shop --mirror-store none"+smallCluster, "was created")
	west.says(0, "promote --cluster shop --allow-data-loss --yes", "primary")
	r.app.options.TLSConfig.RootCAs.AppendCertsFromPEM([]byte(west.shop().CACertificate))
	r.app.write(west)
	west.says(0, "cluster update shop --mirror-store other")
	awaitMirrorOfShop(t, northS3, prefix, 1)

	step("the west is lost too")
	west.PowerOff()
	r.westS3.Kill()
	north.Export(r.kms.Env()...)
	north.Start(north.InitArgs(northS3, "--rebuild", "--encryption-key", r.westKey)...).AwaitReady()
	north.says(0, "recover --all --yes --allow-data-loss", "recovered from a mirror")
	r.app.write(north)
	north.AwaitOutput("cluster ls", "shop available")
}
