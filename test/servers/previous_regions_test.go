package servers

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/region/mirror"
	"github.com/redoubtdb/redoubt/region/pairing/pairstore"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// A pair of the previous release is upgraded and rolled back as the manual describes, while a client writes through
// sidecars that stay on that release. Each region has one machine with an address of its own, because a standby is fit
// only with its source's ports.
func TestRollingUpgradeOfTwoRegions(t *testing.T) {
	testenv.Exhaustive(t)
	step := steps(t)
	previous := testenv.Previous(t) // built outside the namespaces, which have no route out
	build := isolate(t)
	if build == "" {
		return
	}
	current := testenv.WithVersion(t, build, t.TempDir(), upgradedVersion)
	p := startPair(t, previous)
	east, west := p.primary, p.standby
	old := east.shop().EngineVersion
	p.check("alice")

	step("both regions finalize")
	for _, r := range []*pairedRegion{east, west} {
		r.says(0, "upgrade finalize --cluster shop", "nothing to finalize")
	}

	step("the standby is upgraded, and follows the previous release")
	p.upgrade(west, current)
	p.writer.awaitNodes(east.machine, old, previous)
	p.check("bob")

	step("after a switchover, the previous release follows the new one")
	p.switchOver()
	p.check("carol")

	step("the other region is upgraded")
	p.upgrade(east, current)
	p.check("dave")

	step("the cluster is rolled back in both regions")
	for _, r := range []*pairedRegion{west, east} {
		r.says(0, "upgrade rollback --cluster shop --wait", "was rolled back")
		p.writer.awaitNodes(r.machine, old, previous)
		p.check("after-" + r.Name)
	}

	step("the rolled-back cluster switches back")
	p.switchOver()
	p.check("erin")
	p.writer.verify()
	p.awaitStandby()
	east.neverHadPlainUsers() // also in the catalogs of the last switchover
}

// pair is an encrypted cluster in two regions. Its writer has a sidecar for each, and uses the one that accepts writes.
type pair struct {
	t                *testing.T
	primary, standby *pairedRegion
	writer           *writer
	users            []*application
}

type pairedRegion struct {
	*machine
	s3      *stores.S3
	sidecar redis.Options
}

// startPair installs a program in two regions, with the primary in the east, and starts the writer.
func startPair(t *testing.T, program string) *pair {
	network := cluster.NewNetwork(t)
	newRegion := func(name string) *pairedRegion {
		s3, _ := network.StartS3()
		return &pairedRegion{machine: &machine{network.NewMachine(name, program), t}, s3: s3}
	}
	east, west := newRegion("east"), newRegion("west")
	lease := "lease-ttl=" + cluster.LongLease.String()
	east.Start(east.InitArgs(east.s3, cluster.MirrorArgs(t, west.s3, lease)...)...).AwaitReady()
	west.Start(west.InitArgs(west.s3, append(cluster.MirrorArgs(t, east.s3, lease), "--encryption-key", "file:"+east.Dir.Path(home.MasterKey))...)...)
	app := east.createShop(strings.Fields(oneNode)...)
	east.says(0, "cluster update shop --mirror-store other")
	west.AwaitReady()
	west.says(0, "standby create --cluster shop --mirror-store other"+oneNode, "was created")
	app.trustsBothRegions(east.machine)
	app.options.TLSConfig.ServerName = "shop" // in both regions' certificates

	east.sidecar, _ = east.startSidecar(program, *app.at(east.machine, "shop"))
	west.sidecar, _ = west.startSidecar(program, *app.at(west.machine, "shop"))
	w := &writer{t: t, app: app, minNodes: 1, sidecars: []redis.Options{east.sidecar, west.sidecar}}
	w.start(east.machine)
	return &pair{t: t, primary: east, standby: west, writer: w, users: []*application{app}}
}

// upgrade installs a program in a region, and waits until the cluster runs it there.
func (p *pair) upgrade(r *pairedRegion, program string) {
	p.t.Helper()
	r.Install(program)
	r.says(0, "server upgrade", "All servers run Redoubt "+upgradedVersion)
	p.writer.awaitNodes(r.machine, upgradedVersion, program)
}

// switchOver exchanges the roles. It passes no flag that would accept an unfit standby.
func (p *pair) switchOver() {
	p.t.Helper()
	p.standby.says(0, "switchover --cluster shop", "primary")
	p.primary, p.standby = p.standby, p.primary
}

// check creates a user, and requires that the pair works: the standby receives that user and all writes, and is fit.
func (p *pair) check(newUser string) {
	p.t.Helper()
	p.writer.awaitWrites(p.primary.machine)
	acked, route := p.writer.progress()
	if route.Addr != p.primary.sidecar.Addr {
		p.t.Fatalf("the %s has acknowledged a write as the standby", p.standby.Name)
	}
	must(p.t, appliedOnce(p.t.Context(), route, acked))
	p.awaitStandby()

	created := p.primary.Run(0, "user", "create", newUser, "--cluster", "shop", "--access-string", "on +ping")
	p.users = append(p.users, p.primary.printedLogin(created))
	for _, user := range p.users {
		p.primary.awaitLogin(user)
		p.standby.awaitLogin(user)
		user.isHiddenIn(p.standby.machine, p.standby.s3)
	}
	p.standby.neverHadPlainUsers()

	for _, r := range []*pairedRegion{p.primary, p.standby} {
		p.awaitReports(r)
		r.awaitHealthy()
	}
}

// awaitReports waits until a region has reports of the present roles and versions, from which its health is derived.
func (p *pair) awaitReports(in *pairedRegion) {
	p.t.Helper()
	etcd := in.dialEtcd()
	want := map[bool]string{true: p.primary.shop().EngineVersion, false: p.standby.shop().EngineVersion}
	testenv.Eventually(p.t, patience, "both regions' reports in the "+in.Name, func(ctx context.Context) error {
		own, _, err := pairstore.Published(ctx, etcd, "shop")
		if err != nil {
			return err
		}
		for id, isPrimary := range map[string]bool{own.Region: in == p.primary, own.Peer: in != p.primary} {
			report, err := pairstore.PublishedReport(ctx, etcd, "shop", own, id)
			if report == nil {
				return fmt.Errorf("region %s has no report (%v)", id, err)
			}
			nodes := report.Shards[0].Nodes
			if report.Writing() != isPrimary || len(nodes) != 1 || nodes[0].Version != want[isPrimary] {
				return fmt.Errorf("the report is outdated: %+v", report)
			}
		}
		return nil
	})
}

// awaitStandby waits until the standby has the writes that are acknowledged by now.
func (p *pair) awaitStandby() {
	p.t.Helper()
	acked, _ := p.writer.progress()
	testenv.Eventually(p.t, patience, "the writes in the "+p.standby.Name, func(ctx context.Context) error {
		return appliedOnce(ctx, p.standby.sidecar, acked)
	})
}

// neverHadPlainUsers covers the catalogs that the mirror has deleted: later ones record the last with readable users.
func (r *pairedRegion) neverHadPlainUsers() {
	r.t.Helper()
	files := r.catalogsIn(r.s3)
	stored, err := os.ReadFile(files[len(files)-1])
	must(r.t, err)
	var newest mirror.Catalog
	must(r.t, json.Unmarshal(stored, &newest))
	if newest.Encrypted == nil || newest.PlainUpTo != 0 {
		r.t.Errorf("the mirror in the %s has had users in plain text: %s", r.Name, stored)
	}
}

// awaitLogin waits until a user can log in through the region's sidecar.
func (r *pairedRegion) awaitLogin(user *application) {
	r.t.Helper()
	login := r.sidecar
	login.Username, login.Password = user.options.Username, user.options.Password
	db := dialWithoutRetries(login)
	defer db.Close()
	testenv.Eventually(r.t, patience, "the login of "+login.Username+" in the "+r.Name, func(ctx context.Context) error {
		return db.Ping(ctx).Err()
	})
}
