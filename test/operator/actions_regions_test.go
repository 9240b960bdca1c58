package operator

import (
	"context"
	"fmt"
	"os"
	"regexp"

	apiclient "github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/spec"
)

// standbyMemory differs from the primary's, as does the number of replicas.
const standbyMemory = "320MiB"

func (w *world) createStandby() {
	w.plainly(w.west.reachable(), "standby create --cluster shop --acl-name inherited --mirror-store other --num-replicas-per-shard 0 --node-memory "+standbyMemory)
	w.deployApplication(w.west)
}

// awaitRole waits until a region has settled in a role, and returns the pair's generation.
func (w *world) awaitRole(r *region, role string) (generation uint64) {
	w.await(healthCheck, r.name+" is the "+role, func(ctx context.Context) error {
		return r.withAPI(func(api *apiclient.Client) error {
			pair, err := api.Clusters.Region(ctx, "shop")
			if err != nil {
				return err
			}
			if generation = pair.Generation; pair.Role != role || !pair.Settled {
				return fmt.Errorf("it is the %s, in the phase %s: %s %s", pair.Role, pair.Phase, pair.Activity, pair.Problem)
			}
			return nil
		})
	})
	return generation
}

func switchOverAndBack(w *world) {
	m := w.anyMachine()
	w.do(m, "switchover --cluster shop --if-generation %d", w.awaitRole(w.east, spec.RolePrimary))
	w.awaitRole(w.west, spec.RolePrimary)
	w.awaitRole(w.east, spec.RoleStandby)
	w.try(m, "switchover --cancel --cluster shop %s", m.viaAPI()) // too late
	w.await(healthCheck, "the east has finished the switchover", w.east.settled)
	w.refused(m, "user update shop --access-string off", "primary region")
	w.switchBack()
}

func (w *world) switchBack() {
	w.awaitWrites(5)
	w.checkWrites(w.west)
	m := w.anyMachine()
	w.do(m, "switchover --cluster shop --if-generation %d %s", w.awaitRole(w.east, spec.RoleStandby), m.viaAPI())
	w.awaitRole(w.east, spec.RolePrimary)
	w.awaitRole(w.west, spec.RoleStandby)
}

// promoteStandby promotes the west while the east still accepts writes. The east must list each one that is lost.
func promoteStandby(w *world) {
	w.separateRegions()
	shown := w.awaitConditions(w.east.reachable(), "Mirror(Failing|Lagging) shop")
	w.awaitConditions(w.west.reachable(), "MirrorFailing shop")
	w.followConditions(w.east.reachable(), shown)
	w.awaitWrites(20)
	west := w.west.reachable()
	w.attempt(west, "promote --cluster shop --yes "+west.viaAPI()) // without permission
	w.do(west, "promote --cluster shop --allow-data-loss --yes %s", west.viaAPI())
	w.awaitWrites(20)
	w.heal()
	w.awaitRole(w.east, spec.RoleStandby)
	var listed []string
	out := w.plainly(w.anyMachine(), "changes --cluster shop --lost")
	for _, match := range regexp.MustCompile(`SADD `+ordersKey+` (\d+)`).FindAllStringSubmatch(out, -1) {
		listed = append(listed, match[1])
	}
	w.ledger.forget(listed)
	w.switchBack()
}

// switchToASmallerStandby tries to hand more data to the west than it could keep, under a policy that would evict.
func switchToASmallerStandby(w *world) {
	east, west := w.anyMachine(), w.west.reachable()
	_, revert := w.setParameters(east, "maxmemory-policy=allkeys-lru")
	w.do(west, "cluster update shop --node-memory 64MiB --wait")
	var ballast []any
	for i := range 32 { // of 1 MiB each, where the west has room for 22
		ballast = append(ballast, fmt.Sprint("ballast", i))
		w.send(w.east, "shop", "SETRANGE", ballast[i], 1<<20-1, "x")
	}
	w.awaitConditions(west, "StandbyUnfit shop")
	w.awaitConditions(east, "StandbyUnfit shop")
	w.refused(east, "switchover --cluster shop", "not fit")
	w.refused(west, "switchover --cluster shop", "not fit")
	w.refused(west, "promote --cluster shop --allow-data-loss --yes", "--allow-key-loss")

	w.do(west, "cluster update shop --node-memory %s --wait", standbyMemory)
	w.checkConditionsClear()
	w.do(east, "switchover --cluster shop --if-generation %d", w.awaitRole(w.east, spec.RolePrimary))
	w.awaitRole(w.west, spec.RolePrimary)
	w.switchBack()
	for _, key := range ballast {
		w.checkKey("shop", key.(string))
	}
	w.send(w.east, "shop", append([]any{"DEL"}, ballast...)...)
	revert()
}

// drillOnACopy flushes a writable copy of the standby, with the applications' login. The pair must keep its data.
func drillOnACopy(w *world) {
	west, writes := w.west.reachable(), w.ledger.acknowledged()
	w.checkStandby(w.west)
	w.do(west, "standby drill --cluster shop "+small)
	if lost := w.missing(w.west, "shop-drill", writes); len(lost) > 0 {
		w.violate(writesCheck, "the drill lacks %s", describe(lost))
	}
	w.send(w.west, "shop-drill", "FLUSHALL")
	w.refused(west, "cluster update shop-drill --mirror-store other", "another region")
	w.do(west, "cluster delete shop-drill --wait")
}

// deleteMirrored deletes a cluster right after a write, and starts it in the west from its mirror alone.
func deleteMirrored(w *world) {
	east, west, name := w.anyMachine(), w.west.reachable(), w.newName("mirrored")
	w.plainly(east, "cluster create %s --acl-name shop --mirror-store other --wait %s", name, small)
	w.send(w.east, name, "SET", "last", 1)
	w.do(east, "cluster delete %s --wait", name)
	w.do(west, "standby create --cluster %s --acl-name inherited --mirror-store none %s", name, small)
	w.do(west, "promote --cluster %s --allow-data-loss --yes", name)
	if w.send(w.west, name, "EXISTS", "last").Val() != int64(1) {
		w.violate(writesCheck, "the mirror of %s lacks the last write", name)
	}
	w.send(w.west, name, "SET", "promoted", 1)
	w.plainly(west, "cluster delete %s --wait", name)
}

// drillInStandby detaches, promotes and flushes the standby, of which the east sees only the result. It then pairs a new standby.
func drillInStandby(w *world) {
	east, west := w.anyMachine(), w.west.reachable()
	w.ledger.stop()
	w.aimWriters(w.east)
	w.separateRegions()
	w.do(west, "standby detach --cluster shop")
	w.do(west, "promote --cluster shop --allow-data-loss --yes")
	w.send(w.west, "shop", "FLUSHALL")
	w.heal()
	east.AwaitOutput("standby status --cluster shop --json "+east.viaAPI(), `"phase": "(detached|following)"|"peer_phase": "detached"`) // the east has reacted
	w.checkWrites(w.east)

	w.try(east, "standby detach --cluster shop %s", east.viaAPI())
	w.plainly(east, "cluster update shop --mirror-store= --wait")
	w.checkVerdict(w.west)
	w.west.stopApplication()
	w.plainly(west, "cluster delete shop --wait")
	w.must(os.RemoveAll(w.west.s3.ObjectPath("prod/shop")))
	w.plainly(east, "cluster update shop --mirror-store other --wait")
	w.createStandby()
}
