package operator

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	apiclient "github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// These steps add a second fault while the first lasts. They check the model of test/faultpairs for real.

const pairsCheck check = "after a second fault, writes resume, or health says what to do"

func TestSecondFaults(t *testing.T) {
	testenv.Exhaustive(t)
	if isolate(t) {
		runCampaign(t, "unfit-replica,down-and-filter,down-and-bucket,sluggish-follower,fault-pair")
	}
}

// filterNodePorts keeps other machines and clients from the lower half of the ports. Nodes get those, and endpoints the highest.
func filterNodePorts(w *world, m *machine, _ shopLayout) (repair func()) {
	var first, last int
	w.await(healthCheck, "the ports of "+m.Name+" are known", func(ctx context.Context) error {
		return m.withAPI(func(api *apiclient.Client) error {
			host, err := api.Host(ctx, m.Name)
			if err == nil {
				first, last = host.FirstPort, (host.FirstPort+host.LastPort)/2
			}
			return err
		})
	})
	w.journal.Printf("a packet filter closes the ports %d-%d of %s", first, last, m.Name)
	return m.Host.DropInboundRange(first, last)
}

// losePower closes none of the machine's connections. The checks start it again.
func losePower(w *world, m *machine, _ shopLayout) (repair func()) {
	m.Host.Freeze()
	w.network.Cut(m.Host.Address, cluster.Everybody)
	w.powerOff(m)
	return w.network.Heal
}

// primaryHost returns the machine of shop's primary, as the operator sees it, or nil.
func (w *world) primaryHost(ctx context.Context) *machine {
	status, err := w.east.status(ctx, "shop")
	if err != nil {
		return nil
	}
	for _, m := range w.east.machines {
		for _, n := range status.Shards[0].Nodes {
			if n.Host == m.Name && n.Role == "primary" {
				return m
			}
		}
	}
	return nil
}

func (w *world) awaitPrimaryOn(m *machine, writer *timedWriter) {
	w.await(pairsCheck, "the primary is on "+m.Name, func(ctx context.Context) error {
		if w.primaryHost(ctx) != m {
			return errors.New("it is not")
		}
		return nil
	})
	w.awaitWriters([]*timedWriter{writer})
}

func (w *world) logPause(writer *timedWriter, began time.Time) {
	w.t.Logf("  longest pause through a sidecar: %.1f s%s", time.Duration(writer.longest.Load()).Seconds(), w.automaticActions(began))
}

// filterReplicaThenLosePrimary would leave only a filtered node, unless the replica has been replaced.
func filterReplicaThenLosePrimary(w *world) {
	l := w.pinPrimary(nil)
	writer, stop := w.writeThroughSidecar()
	defer stop()

	began, repair := time.Now(), filterNodePorts(w, l.replica, l)
	l.primary.AwaitOutput("server ls", "Degraded: .*shard 0 of shop.* depends? on one server")
	w.t.Logf("  server ls shows it after %.0f s", time.Since(began).Seconds())
	w.awaitConditions(l.primary, "NodePortsFiltered "+l.replica.Name, "NodePortsFiltered shop")
	w.await(pairsCheck, "the replica has moved", func(context.Context) error {
		if hosts := w.shopHosts(); slices.Contains(hosts, l.replica) || !slices.Contains(hosts, l.neither) {
			return errors.New("it has not")
		}
		return nil
	})
	w.t.Logf("  the replica has moved after %.0f s", time.Since(began).Seconds())

	restore := losePower(w, l.primary, l)
	w.awaitPrimaryOn(l.neither, writer)
	w.logPause(writer, began)
	repair()
	restore()
	w.forgetMoves()
}

// whileOneIsDown causes a fault on the primary's machine while the machine without a node of shop is off.
func whileOneIsDown(fault greyFault) func(*world) {
	return func(w *world) {
		l := w.pinPrimary(nil)
		w.moveEtcdLeader(l.replica)
		writer, stop := w.writeThroughSidecar()
		defer stop()
		restore := losePower(w, l.neither, l)
		w.awaitConditions(l.replica, "MachineDown "+l.neither.Name)

		began, repair := time.Now(), fault(w, l.primary, l)
		w.awaitMoveEvent(l, "PrimaryMoved", began)
		w.awaitPrimaryOn(l.replica, writer)
		w.logPause(writer, began)
		repair()
		restore()
		w.forgetMoves()
	}
}

// slowLeaderAndFollower leaves one fast disk, which is no quorum.
func slowLeaderAndFollower(w *world) {
	l := w.pinPrimary(nil)
	w.moveEtcdLeader(l.primary)
	writer, stop := w.writeThroughSidecar()
	defer stop()

	began, repairFollower, repairLeader := time.Now(), l.replica.SlowSyncs(70*time.Millisecond), l.primary.SlowSyncs(slowSync)
	w.awaitMoveEvent(l, "EtcdLeaderMoved", began)
	w.awaitWriters([]*timedWriter{writer})
	w.logPause(writer, began)
	repairFollower()
	repairLeader()
	w.forgetMoves()
}

// sufferRandomPair causes two faults that leave a quorum. The second follows as soon as writes have resumed.
func sufferRandomPair(w *world) {
	l := w.pinPrimary(nil)
	writer, stop := w.writeThroughSidecar()
	defer stop()

	unfit := map[*machine]bool{}
	var repairs []func()
	began, kinds := time.Now(), []string{"power", "cut", "filter", "bucket", "slow"}
	for range 2 {
		// The second fault strikes where it hurts, if it can.
		kind, m := pick(w.rand, kinds), pick(w.rand, w.east.machines)
		if primary := w.primaryHost(context.Background()); len(repairs) > 0 && primary != nil {
			m = primary
		}
		if m.off || unfit[m] {
			m = slices.DeleteFunc(m.others(), func(o *machine) bool { return o.off })[0]
		}
		w.t.Logf("  %s on %s", kind, m.Name)

		switch kind {
		case "power":
			repairs = append(repairs, losePower(w, m, l))
		case "cut":
			other := pick(w.rand, m.others())
			w.network.Cut(m.Host.Address, other.Host.Address)
			m.isolated, other.isolated = true, true // the operator works on the third machine
			w.east.aimApplication()
		case "filter":
			repairs = append(repairs, filterNodePorts(w, m, l))
		case "bucket":
			repairs = append(repairs, loseBucketRoute(w, m, l))
		case "slow":
			repairs = append(repairs, m.SlowSyncs(slowSync))
		}
		unfit[m] = unfit[m] || kind == "power" || kind == "filter" || kind == "bucket"
		if kind == "power" || kind == "cut" {
			repairs = append(repairs, w.heal)
			kinds = kinds[2:] // another of these could end the quorum
		} else {
			kinds = slices.DeleteFunc(kinds, func(k string) bool { return k == kind })
		}
		w.awaitWayOut(unfit, writer)
	}

	w.logPause(writer, began)
	for _, repair := range repairs {
		repair()
	}
	w.forgetMoves()
}

// awaitWayOut waits until a fit machine has the primary, and the writer continues. The operator acts only if health is
// critical and advises a failover, as it does for a hold.
func (w *world) awaitWayOut(unfit map[*machine]bool, writer *timedWriter) {
	w.await(pairsCheck, "a fit machine has the primary", func(ctx context.Context) error {
		primary := w.primaryHost(ctx)
		if primary != nil && !unfit[primary] {
			return nil
		}

		h, err := w.health(w.east.reachable())
		for _, c := range h.Conditions {
			if c.Severity == wire.SeverityCritical && c.Cluster == "shop" && strings.Contains(c.Advice, "To move it now") {
				w.t.Logf("  %s: %s", c.Code, c.Advice)
				w.try(w.east.reachable(), "failover --cluster shop")
				break
			}
		}
		return errors.Join(err, fmt.Errorf("health shows:%s", list(h.Conditions)))
	})
	w.awaitWriters([]*timedWriter{writer})
}
