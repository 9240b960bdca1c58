package servers

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/region/mirror"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// awaitMirrorOfShop waits until a bucket has all that was written so far, and the installation's generation.
func awaitMirrorOfShop(t *testing.T, s3 *stores.S3, prefix string, generation int) {
	t.Helper()
	written := time.Now()
	testenv.Eventually(t, patience, "the mirror has the writes and the installation", func(context.Context) error {
		var beat mirror.Heartbeat
		b, err := os.ReadFile(s3.ObjectPath(prefix + "/shop/mirror/heartbeat.json"))
		if err != nil || json.Unmarshal(b, &beat) != nil || !beat.AsOf.After(written) {
			return fmt.Errorf("its report is %s (%v)", b, err)
		}
		_, err = os.Stat(s3.ObjectPath(fmt.Sprintf("%s/shop/mirror/_server/generations/%010d.json", prefix, generation)))
		return err
	})
}

// The east mirrors shop to the west, has the standby of the north's cart, and does not mirror its cache. Each new
// machine has the lost one's name and ports, so it would run that one's nodes.
func TestRebuildsOnMachinesWithTheSameName(t *testing.T) {
	testenv.Exhaustive(t)
	step, program := steps(t), testenv.Redoubt(t)
	northS3, eastS3, westS3 := stores.StartVersityGW(t), stores.StartVersityGW(t), stores.StartVersityGW(t)
	north, east := newMachine(t, "north", program), newMachine(t, "east", program)
	north.Start(north.InitArgs(northS3, cluster.MirrorArgs(t, eastS3)...)...).AwaitReady()
	north.says(0, "cluster create cart --wait --mirror-store other"+smallCluster)
	key := "file:" + north.Dir.Path(home.MasterKey)
	east.Start(east.InitArgs(eastS3, "--encryption-key", key)...).AwaitReady()
	prefix := strings.TrimPrefix(east.State().Shared.Store, eastS3.URL(""))
	east.says(0, setOtherStore(westS3, westS3.URL(prefix))+" --segment-age 1s --audit-log "+east.Dir.Path("audit.log")+
		fmt.Sprintf(" --mirror-store north=%s?endpoint=%s&path-style", northS3.URL(prefix), northS3.Endpoint))
	east.says(0, "standby create --cluster cart --mirror-store north"+smallCluster)
	east.says(0, "cluster create cache --wait"+smallCluster)
	app := east.createShop(strings.Fields("--mirror-store other" + smallCluster)...)
	app.write(east)
	awaitMirrorOfShop(t, westS3, prefix, 1)
	rebuild := func(s3 *stores.S3) {
		east.PowerOff()
		port := east.Port
		east = newMachine(t, "east", program)
		east.Port = port
		east.Start(east.InitArgs(s3, "--rebuild", "--encryption-key", key)...).AwaitReady()
	}

	step("a rebuild from the bucket keeps the settings, so the mirror and the standby continue")
	rebuild(eastS3)
	contains(t, east.Log(), "does not restore this setting", "name=audit-log")
	east.says(0, "recover --all --yes --allow-data-loss")
	app.write(east)
	awaitMirrorOfShop(t, westS3, prefix, 2)
	east.AwaitOutput("settings", "segment-age +1s +installation")
	east.AwaitOutput("cluster ls", "cache +available", "cart +available", "shop +available")
	east.AwaitOutput("standby status --cluster cart", "Role +standby")

	step("a rebuild from the mirror starts no cluster without its data")
	eastS3.Kill()
	rebuild(westS3)
	contains(t, east.Log(), "name=mirror-store.north", "name=mirror-store.other")
	east.says(0, "recover --all --yes --allow-data-loss", "Cluster cache cannot be recovered", "Cluster cart cannot be recovered")
	app.write(east)
	east.AwaitOutput("cluster ls", "cache +modifying", "cart +modifying", "shop +available")
	east.AwaitOutput("status", "cluster create cache", "standby create --cluster cart")
	nodes, err := filepath.Glob(east.Dir.Path("agent/nodes/*-0001-*"))
	if must(t, err); len(nodes) != 1 || !strings.HasPrefix(filepath.Base(nodes[0]), "shop-") {
		t.Errorf("the server has the nodes %v", nodes)
	}

	step("they can be deleted, and the standby's source is untouched")
	east.says(0, "cluster delete cache --skip-final-snapshot --wait")
	east.says(0, "cluster delete cart --skip-final-snapshot --wait")
	north.says(0, "wal verify --cluster cart")
}
