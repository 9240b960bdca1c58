package servers

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/region/mirror"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

const (
	regionsPage      = "regions.md"
	applicationsPage = "regions-applications.md"
	recoveryPage     = "disaster-recovery.md"

	// sharedName is the applications' DNS record, and both regions' endpoint address.
	sharedName = "db.internal"
	// oneNode is added to commands that create a cluster, because each region has one machine.
	oneNode = " --num-replicas-per-shard 0"
)

// runbook is an operator who takes commands from the manual. The east has a mirrored cluster, and the west a bucket.
type runbook struct {
	t              *testing.T
	east, west     *machine
	eastS3, westS3 *stores.S3
	hosts          string // the namespace's /etc/hosts
	masterKey      string // the operator's copy

	// What the applications were given before any change of region.
	login  *redis.Options
	port   int
	caFile string
}

// newRunbook returns nil outside the test's private namespaces.
func newRunbook(t *testing.T) *runbook {
	program := isolate(t)
	if program == "" {
		return nil
	}
	dir, network := t.TempDir(), cluster.NewNetwork(t)
	r := &runbook{t: t, hosts: dir + "/hosts", masterKey: dir + "/master.key", caFile: dir + "/shop-ca.pem"}
	must(t, os.WriteFile(r.hosts, nil, 0o644))
	cluster.Expect(t, 0, testenv.Command{Name: "mount", Path: "mount", Args: []string{"--no-mtab", "--bind", r.hosts, "/etc/hosts"}})
	r.east, r.west = &machine{network.NewMachine("east", program), t}, &machine{network.NewMachine("west", program), t}
	r.pointAt(r.east)
	r.eastS3, _ = network.StartS3()
	r.westS3, _ = network.StartS3()

	r.east.Start(r.east.InitArgs(r.eastS3, append(cluster.MirrorArgs(t, r.westS3), "--endpoint-address", sharedName)...)...).AwaitReady()
	key, err := os.ReadFile(r.east.Dir.Path(home.MasterKey))
	must(t, err)
	must(t, os.WriteFile(r.masterKey, key, 0o600))
	r.login, r.port = r.east.createShop(strings.Fields(oneNode)...).options, r.east.shop().PrimaryPort
	r.east.says(0, r.command(regionsPage, "cluster update"))
	return r
}

// command returns a page's first command with a prefix, with this test's stores and key in place of the examples.
func (r *runbook) command(page, prefix string) string {
	r.t.Helper()
	text, err := os.ReadFile(filepath.Join(testenv.Root(r.t), "docs/operating", page))
	must(r.t, err)
	line := regexp.MustCompile(`(?m)^ *(?:\w*\$ )?redoubt (` + regexp.QuoteMeta(prefix) + `[^#\n]*)`).FindSubmatch(text)
	if line == nil {
		r.t.Fatalf("%s has no command `redoubt %s`", page, prefix)
	}
	return strings.NewReplacer(
		"--mirror-store west", "--mirror-store other", "--mirror-store east", "--mirror-store other", "file:master.key", "file:"+r.masterKey,
		"s3://shop-west/prod", r.westS3.URL("prod")+" --store-path-style --store-endpoint "+r.westS3.Endpoint,
	).Replace(string(line[1]))
}

// pointAt changes the DNS record.
func (r *runbook) pointAt(m *machine) {
	must(r.t, os.WriteFile(r.hosts, []byte("127.0.0.1 localhost\n"+m.Host.Address+" "+sharedName+"\n"), 0o644))
}

func (r *runbook) startApplications() libraries {
	return startLibraries(r.t, sharedName, r.port, r.login, r.caFile)
}

// awaitMirror returns the applications' counters once the west's bucket has them.
func (r *runbook) awaitMirror(apps libraries) map[string]int64 {
	r.t.Helper()
	counters, acknowledged := apps.awaitWrites(), time.Now()
	testenv.Eventually(r.t, patience, "the mirror's report", func(context.Context) error {
		var beat mirror.Heartbeat
		b, err := os.ReadFile(r.westS3.ObjectPath("prod/shop/mirror/heartbeat.json"))
		if err != nil || json.Unmarshal(b, &beat) != nil || !beat.AsOf.After(acknowledged) {
			return fmt.Errorf("it is %s (%v)", b, err)
		}
		return nil
	})
	return counters
}

// loseEast destroys that region with its applications, and returns the counters that must survive.
func (r *runbook) loseEast(apps libraries) map[string]int64 {
	mirrored := r.awaitMirror(apps)
	apps.finish(nil)
	r.east.PowerOff()
	r.east.Host.WipeDisk()
	r.eastS3.Kill()
	return mirrored
}

// resumeInWest requires that applications continue there with their old address, password and CA file.
func (r *runbook) resumeInWest(mirrored map[string]int64) {
	r.west.awaitWriteCheck(http.StatusOK)
	r.pointAt(r.west)
	r.startApplications().finish(mirrored)
}

// drill runs the applications on a copy, and then flushes it. Production's counters would show that.
func (r *runbook) drill(production libraries) {
	copied, standby := production.awaitWrites(), r.inWest(r.port)
	for name, want := range copied {
		testenv.Eventually(r.t, patience, "the standby's counter", func(ctx context.Context) error {
			if got, err := standby.Get(ctx, name+":0").Int64(); got < want {
				return fmt.Errorf("%s is at %d (%v), want %d", name, got, err, want)
			}
			return nil
		})
	}
	r.west.says(0, r.command(applicationsPage, "standby drill")+oneNode, "was created")
	out := r.west.Run(0, strings.Fields(r.command(applicationsPage, "cluster connection")+" --ca-file "+r.t.TempDir()+"/unused.pem")...)
	port, err := strconv.Atoi(strings.TrimPrefix(regexp.MustCompile(sharedName+`:\d+`).FindString(out), sharedName+":"))
	must(r.t, err)
	startLibraries(r.t, r.west.Host.Address, port, r.login, r.caFile).finish(copied)
	must(r.t, r.inWest(port).FlushAll(r.t.Context()).Err())
	r.west.says(0, r.command(applicationsPage, "cluster delete")+" --wait")
}

// inWest returns a client with the applications' password and CA file.
func (r *runbook) inWest(port int) *redis.Client {
	c := redis.NewClient(&redis.Options{
		Addr: fmt.Sprint(r.west.Host.Address, ":", port), Username: r.login.Username, Password: r.login.Password,
		TLSConfig: &tls.Config{RootCAs: r.west.certPool(r.caFile), ServerName: sharedName}, ReadTimeout: patience,
	})
	r.t.Cleanup(func() { c.Close() })
	return c
}

// follow changes the DNS record only after the former primary has refused each application, as with a cached record.
func (r *runbook) follow(apps libraries, from, to *machine) {
	to.awaitWriteCheck(http.StatusOK)
	from.awaitWriteCheck(http.StatusServiceUnavailable)
	apps.await("is refused", func(a answer) bool { return strings.Contains(strings.ToUpper(a.Error), "READONLY") })
	r.pointAt(to)
	changed := time.Now()
	apps.awaitWrites()
	r.t.Logf("all applications write in the %s %.1f s after the DNS change", to.Name, time.Since(changed).Seconds())
}

func TestRunbooksWithAStandby(t *testing.T) {
	testenv.Exhaustive(t)
	step := steps(t)
	r := newRunbook(t)
	if r == nil {
		return
	}
	east, west := r.east, r.west
	flags := append(cluster.MirrorArgs(t, r.eastS3), "--endpoint-address", sharedName, "--encryption-key", "file:"+r.masterKey)
	west.Start(west.InitArgs(r.westS3, flags...)...).AwaitReady()
	west.says(0, "server env", "https://"+west.Host.Address+":") // the shared name leads to the east
	west.says(0, r.command(regionsPage, "standby create")+oneNode, "was created")
	west.says(0, r.command(regionsPage, "standby status"), "standby")
	east.AwaitOutput("cluster connection shop --ca-file "+r.caFile, "fits both regions")
	apps := r.startApplications()

	step("a drill")
	r.drill(apps)

	step("a switchover, and one back")
	switchover := r.command(regionsPage, "switchover")
	east.says(0, switchover)
	r.follow(apps, east, west)
	east.says(0, strings.Replace(switchover, "--if-generation 1", "--if-generation 2", 1))
	r.follow(apps, west, east)

	step("the east is lost")
	mirrored := r.loseEast(apps)
	west.says(0, r.command(regionsPage, "promote"), "primary")
	r.resumeInWest(mirrored)
}

func TestRunbookWithOnlyAMirror(t *testing.T) {
	testenv.Exhaustive(t)
	step := steps(t)
	r := newRunbook(t)
	if r == nil {
		return
	}
	r.east.says(0, "cluster connection shop --ca-file "+r.caFile)
	apps := r.startApplications()
	r.awaitMirror(apps)
	for source, copied := range map[string]string{"_control/state": "control/state", "_server/generations": "_server/generations"} {
		testenv.Eventually(t, patience, "the copy of "+source, func(context.Context) error {
			all, err := os.ReadDir(r.eastS3.ObjectPath("prod/" + source))
			if len(all) > 0 {
				_, err = os.Stat(r.westS3.ObjectPath("prod/shop/mirror/" + copied + "/" + all[len(all)-1].Name()))
			}
			return err
		})
	}

	step("the east is lost")
	mirrored := r.loseEast(apps)
	r.west.Export(r.westS3.Env()...)
	r.west.Start(strings.Fields(r.command(recoveryPage, "server --init --rebuild --store s3://shop-west"))[1:]...).AwaitReady()
	r.west.says(0, r.command(recoveryPage, "recover --all --yes --allow-data-loss"))
	r.resumeInWest(mirrored)
}
