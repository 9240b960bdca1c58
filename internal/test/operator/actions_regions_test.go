package operator

import (
	"context"
	"fmt"
	"os"
	"regexp"

	apiclient "github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/spec"
)

func (w *world) createStandby() {
	w.plainly(w.west.reachable(), "cluster create shop --standby --acl-name inherited --mirror-store other --wait "+small)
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
	w.try(m, "cluster region cancel shop") // too late
	w.switchBack()
}

func (w *world) switchBack() {
	w.awaitWrites(5)
	w.checkWrites(w.west)
	w.do(w.anyMachine(), "cluster region switchover shop --if-generation %d", w.awaitRole(w.east, spec.RoleStandby))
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
	w.attempt(w.west.reachable(), "cluster region promote shop --yes") // without permission
	w.do(w.west.reachable(), "cluster region promote shop --allow-data-loss --yes")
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
	east.AwaitOutput("cluster region show shop --json", `"phase": "(detached|following)"|"peer_phase": "detached"`) // the east has reacted
	w.checkWrites(w.east)

	w.try(east, "cluster region detach shop")
	w.plainly(east, "cluster update shop --mirror-store= --wait")
	w.plainly(west, "cluster delete shop --wait")
	w.must(os.RemoveAll(w.west.s3.ObjectPath("prod/shop")))
	w.plainly(east, "cluster update shop --mirror-store other --wait")
	w.createStandby()
}
