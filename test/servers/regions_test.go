package servers

import (
	"net/http"
	"testing"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestTwoInstallationsAsAPair(t *testing.T) {
	step := steps(t)
	eastS3, westS3, program := stores.StartVersityGW(t), stores.StartVersityGW(t), testenv.Redoubt(t)
	east, west := newMachine(t, "east", program), newMachine(t, "west", program)
	east.Start(east.InitArgs(eastS3)...).AwaitReady()
	east.says(1, setOtherStore(westS3, "s3://missing/prod"), "nothing was changed", "cannot use mirror store")
	east.says(0, setOtherStore(westS3, westS3.URL("prod"))+" --segment-age 1s --scrub-rate 9MiB")
	west.Start(west.InitArgs(westS3, append(cluster.MirrorArgs(t, eastS3), "--encryption-key", "file:"+east.Dir.Path(home.MasterKey))...)...)
	app := east.createShop("--num-replicas-per-shard", "0", "--mirror-store", "other", "--set", "segment-age=900ms")
	east.importsThroughTheControlPlane()
	app.write(east)
	east.managesSnapshots()
	east.createUser("bob")
	east.says(0, "cluster update shop --set maxclients=900")
	west.AwaitReady()
	west.says(0, "standby create --cluster shop --num-replicas-per-shard 0 --mirror-store other", "was created",
		"does not have its source's ports", "outside the --ports") // both installations are on 127.0.0.1
	west.says(0, "standby status --cluster shop", "Role", "standby")
	east.says(0, "standby status --cluster shop"+west.withToken(), "standby", "lag")
	app.trustsBothRegions(east)
	app.isHiddenIn(west, westS3)
	west.hasDefaults(spec.DefaultsV2)

	step("a cluster's parameter overrides the installation and the files, also in the standby")
	east.runsNodesWith("segment-age: 900ms", "scrub-rate: 9mb")
	west.runsNodesWith("segment-age: 900ms")
	east.AwaitOutput("settings shop", "segment-age +900ms +cluster", "scrub-rate +9mb +installation")
	west.AwaitOutput("settings shop", "segment-age +900ms +inherited")
	east.AwaitOutput("settings", "mirror-store.other +s3:.* installation")
	west.AwaitOutput("settings", "mirror-store.other +s3:.* machine", "segment-age +1s +machine")
	east.says(1, "server set --mirror-store other=", "cluster shop uses mirror store")
	east.says(1, setOtherStore(westS3, westS3.URL("mistyped")), "none of its data")

	step("a drill accepts the login, and leaves the pair alone")
	east.says(1, "standby drill --cluster shop", "not a standby")
	app.writesToADrill(west)
	east.awaitWriteCheck(http.StatusOK)
	west.awaitWriteCheck(http.StatusServiceUnavailable)

	step("a new master key waits for the standby")
	contains(t, east.Run(1, "server", "rotate", "master-key", "--confirm", east.stageKey()), "does not have the new key")

	step("dry runs name the standby, and keep the pair")
	east.says(0, "cluster update shop --cluster-mode enabled --dry-run", "until the standby is in cluster mode")
	for _, route := range []string{"", west.withToken()} {
		west.says(0, "standby detach shop --dry-run"+route, "cannot be undone", "nothing was changed")
		west.says(1, "standby detach shop --dry-run --if-generation 9"+route, "not 9")
	}
	west.says(2, "cluster update shop --endpoint-ports 1024", "free in both")

	step("a switchover keeps the data and the login")
	west.says(1, "switchover --cancel --cluster shop", "no switchover is in progress")
	for _, m := range []*machine{east, west} {
		m.AwaitOutput("standby status --cluster shop", "unfit: the standby serves clients on ports")
		m.says(1, "switchover --cluster shop", "update shop --endpoint-ports", "--allow-client-changes")
	}
	west.says(0, "switchover --cluster shop --allow-client-changes", "primary")
	app.write(west)
	west.runsNodesWith("segment-age: 900ms")
	east.AwaitOutput("history orders --cluster shop", "SADD orders 2")
	west.awaitWriteCheck(http.StatusOK)
	east.awaitWriteCheck(http.StatusServiceUnavailable)
	app.isSentAwayBy(east, "SET k v", "READONLY")
	app.isSentAwayBy(east, "SCARD orders", "READONLY")
	app.isSentAwayBy(east, "SUBSCRIBE news", "subscribe")
	east.says(1, "user update shop --access-string off", "primary region")
	west.says(3, "user delete shop", "ACL shop")

	step("one command ends an inherited login or parameter")
	west.says(0, "acl show shop", "bob, shop")
	west.says(0, "acl update shop --remove-user bob", "User bob is removed")
	west.createUser("carol")
	west.says(0, "acl update shop --user-names carol,shop", "unchanged") // shop has no resource here
	west.says(0, "cluster update shop --unset maxclients", "maxclients from 900 to its default")
	app.awaitUsers(west, "carol default shop")
	app.awaitUsers(east, "carol default shop")
	east.says(1, "acl update shop --remove-user carol", "primary region")

	step("a promotion needs nothing of the other installation")
	west.PowerOff()
	westS3.Kill()
	east.says(2, "promote --cluster shop"+east.withToken(), "--allow-data-loss")
	east.says(0, "promote --cluster shop --allow-data-loss"+east.withToken(), "primary")
	app.write(east)

	step("the first region's ACL takes effect again, although it has not changed")
	east.AwaitOutput("cluster show shop", "primary, generation")
	east.AwaitOutput("cluster connection shop --ca-file "+t.TempDir()+"/ca.pem", "users +(carol, shop|shop, carol)")
	east.says(0, "acl update shop --add-user bob", "User bob can log in", "passwords that it has in this region")
	app.awaitUsers(east, "bob carol default shop")
	east.says(0, "acl update shop --user-names bob,shop", "User carol is removed")
	app.awaitUsers(east, "bob default shop")
}
