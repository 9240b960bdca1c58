package servers

import (
	"context"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// deleteAndRestore deletes shop, and runs the command that the deletion prints. It returns the snapshot's name.
func (m *machine) deleteAndRestore() string {
	m.t.Helper()
	out := m.Run(0, "cluster", "delete", "shop", "--wait")
	m.t.Log(out)
	printed := regexp.MustCompile(`cluster create shop --snapshot-name (\S+).*`).FindStringSubmatch(out)
	if printed == nil {
		m.t.Fatal("the deletion prints no way to restore the cluster")
	}
	m.says(0, printed[0], "was created")
	return printed[1]
}

// withShards repeats use until it succeeds, with the application's login and shop's current CA.
func (a *application) withShards(m *machine, what string, use func(context.Context, *redis.ClusterClient) error) {
	o := a.at(m, "shop")
	o.TLSConfig = o.TLSConfig.Clone()
	o.TLSConfig.RootCAs = o.TLSConfig.RootCAs.Clone()
	o.TLSConfig.RootCAs.AppendCertsFromPEM([]byte(m.shop().CACertificate))
	c := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{o.Addr}, Username: o.Username, Password: o.Password, TLSConfig: o.TLSConfig})
	defer c.Close()
	testenv.Eventually(m.t, patience, what, func(ctx context.Context) error { return use(ctx, c) })
}

func TestDeletionIsUndone(t *testing.T) {
	step := steps(t)
	s3, m := stores.StartVersityGW(t), newMachine(t, "a", testenv.Redoubt(t))
	m.Start(m.InitArgs(s3, longLease(t)...)...).AwaitReady()
	app := m.createShop(strings.Fields("--deletion-protection --num-shards 2" + smallCluster)...)
	app.options.Username = ""  // the password alone logs in, also after the restore
	keys := []string{"a", "b"} // one in each shard
	for _, key := range keys {
		app.withShards(m, "a write", func(ctx context.Context, c *redis.ClusterClient) error { return c.Set(ctx, key, 1, 0).Err() })
	}
	m.says(1, "cluster delete shop --skip-final-snapshot", "--deletion-protection=false")
	m.says(0, "cluster update shop --deletion-protection=false")

	step("the printed command restores an encrypted, sharded cluster, whose log was damaged unnoticed")
	testenv.Eventually(t, patience, "a segment to damage", func(context.Context) error {
		segments, _ := filepath.Glob(s3.ObjectPath("*/shop/shards/0000/segments/*.seg"))
		if len(segments) == 0 {
			return errors.New("there is none")
		}
		newest := segments[len(segments)-1]
		content, err := os.ReadFile(newest)
		must(t, err)
		content[len(content)/2] ^= 1
		return os.WriteFile(newest, content, 0o600)
	})
	final := m.deleteAndRestore()
	for _, key := range keys {
		app.withShards(m, "a read", func(ctx context.Context, c *redis.ClusterClient) error { return c.Get(ctx, key).Err() })
	}
	m.AwaitOutput("cluster show shop --json", `"num_shards": 2`, `"encrypt_snapshots": true`)
	m.AwaitOutput("snapshot show "+final, "expires")

	step("a copy of the deleted cluster's snapshot is verified by its checksums")
	m.says(0, "snapshot verify --cluster shop", "verified only by name: "+final)
	archive := s3.URL("archive")
	m.says(0, "snapshot copy "+final+" --cluster shop --to-path-style --to-region "+s3.Region+" --to-endpoint "+s3.Endpoint+" --to "+archive)
	verify := "snapshot verify " + final + " --cluster shop --store-path-style --region " + s3.Region + " --store-endpoint " + s3.Endpoint + " --store " + archive
	m.says(3, verify, "--checksums-only")
	m.says(0, verify+" --checksums-only", final+": ok")
	m.says(2, verify+" --checksums-only --replay", "cannot be combined")
	must(t, os.WriteFile(s3.ObjectPath("archive/shop/snapshots/"+final+"/0001.rdb"), []byte("damaged"), 0o600))
	m.says(3, verify+" --checksums-only", "0001.rdb")

	step("doctor warns while the ACL has the user default")
	m.says(0, "acl update shop --add-user default")
	testenv.Eventually(t, patience, "doctor's warning", func(context.Context) error {
		if out, _ := cluster.Run(t, m.Command("doctor", "--quick")); !strings.Contains(out, "as user default, without a password") {
			return errors.New(out)
		}
		return nil
	})
	m.says(0, "acl update shop --remove-user default")

	step("a final snapshot that fails without S3 is canceled")
	s3.Kill()
	m.says(0, "cluster delete shop", "will be kept for 7 days")
	m.AwaitOutput("cluster show shop --json", "check the storage of shard")
	app.withShards(m, "a read", func(ctx context.Context, c *redis.ClusterClient) error { return c.Get(ctx, "a").Err() })
	m.says(0, "cluster delete shop --skip-final-snapshot")
	s3.Restart()
	m.AwaitOutput("cluster ls --json", `^\[\]`)
	m.says(0, "snapshot delete "+final)
	m.AwaitOutput("snapshot ls --json", `^\[\]`)
	if left, _ := filepath.Glob(s3.ObjectPath("*/_deleted/shop/snapshots/*/*.rdb")); len(left) > 0 {
		t.Errorf("files of deleted snapshots: %q", left)
	}
}

func TestDeletionSafeguardsSurviveARebuild(t *testing.T) {
	testenv.Exhaustive(t)
	step := steps(t)
	s3, a, b := stores.StartVersityGW(t), newMachine(t, "a", testenv.Redoubt(t)), newMachine(t, "b", testenv.Redoubt(t))
	a.Start(a.InitArgs(s3)...).AwaitReady()
	a.createShop(strings.Fields(smallCluster)...).write(a)
	final := a.deleteAndRestore()
	a.says(0, "cluster update shop --deletion-protection --wait")

	step("the installation is rebuilt from its bucket")
	a.PowerOff()
	b.Start(b.InitArgs(s3, "--rebuild", "--encryption-key", "file:"+a.Dir.Path(home.MasterKey))...).AwaitReady()
	b.says(0, "recover --all --yes --allow-data-loss")
	b.AwaitOutput("snapshot show "+final, "expires")
	b.says(1, "cluster delete shop", "deletion protection")
	b.says(0, "cluster update shop --deletion-protection=false")
	b.says(0, "cluster delete shop", "will be kept for 7 days")
}

func TestReinstalledRegionBecomesTheStandby(t *testing.T) {
	testenv.Exhaustive(t)
	step := steps(t)
	eastS3, westS3, program := stores.StartVersityGW(t), stores.StartVersityGW(t), testenv.Redoubt(t)
	east, west := newMachine(t, "east", program), newMachine(t, "west", program)
	west.Start(west.InitArgs(westS3, cluster.MirrorArgs(t, eastS3)...)...).AwaitReady()
	eastArgs := append(cluster.MirrorArgs(t, westS3), "--encryption-key", "file:"+west.Dir.Path(home.MasterKey))
	east.Start(east.InitArgs(eastS3, eastArgs...)...).AwaitReady()
	const settings = " --mirror-store other" + smallCluster
	east.createShop(strings.Fields(settings)...).write(east)
	west.says(0, "standby create --cluster shop"+settings)
	west.AwaitOutput("history orders --cluster shop", "SADD orders 1")

	step("the east is lost with its bucket, and installed again")
	east.PowerOff()
	must(t, os.Rename(eastS3.ObjectPath(strings.TrimPrefix(east.State().Shared.Store, eastS3.URL(""))), filepath.Join(t.TempDir(), "gone")))
	west.says(0, "promote --cluster shop --allow-data-loss --yes", "primary")
	east = newMachine(t, "east-again", program)
	east.Start(east.InitArgs(eastS3, eastArgs...)...).AwaitReady()

	step("it is refused as a primary, and the advice works")
	east.says(2, "cluster create shop"+settings, "standby = true", "redoubt standby create --cluster shop --mirror-store other")
	east.says(0, "standby create --cluster shop"+settings, "was created")
	east.AwaitOutput("history orders --cluster shop", "SADD orders 1")
	east.awaitWriteCheck(http.StatusServiceUnavailable)
	west.awaitWriteCheck(http.StatusOK)

	step("a standby gets no final snapshot, but a promoted one does")
	east.says(0, "cluster delete shop --wait")
	east.AwaitOutput("snapshot ls --json", `^\[\]`)
	west.AwaitOutput("snapshot show "+west.deleteAndRestore(), "keys 1")
	west.awaitWriteCheck(http.StatusOK)
}
