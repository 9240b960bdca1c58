package operator

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"
	clientv3 "go.etcd.io/etcd/client/v3"

	apiclient "github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/server/member"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/testenv"
)

const movesCheck check = "a half-broken machine loses its roles without an operator"

// shopLayout is what each machine of the east has of shop.
type shopLayout struct {
	primary, replica, neither *machine
	port                      int // of the primary
}

// filterPrimary keeps everybody from the primary's port, and the other machines from its server. etcd is not affected.
func filterPrimary(w *world) {
	l := w.pinPrimary(nil)
	var rules []func()
	w.awaitPrimaryMove(l, func() {
		rules = append(rules, l.primary.Host.BlockPort(l.port, cluster.Everybody))
		for _, m := range l.primary.others() {
			rules = append(rules, l.primary.Host.BlockPort(l.primary.State().Self.EtcdPort+2, m.Host.Address))
		}
	})
	for _, unblock := range rules {
		unblock()
	}
	w.planChangesBesideAFilter(l)
	w.forgetMoves()
}

// planChangesBesideAFilter keeps only the other machines from the former primary, so that its agent finds it healthy.
// No planned change may make it the primary again.
func (w *world) planChangesBesideAFilter(l shopLayout) {
	for _, m := range l.primary.others() {
		defer l.primary.Host.BlockPort(l.port, m.Host.Address)()
	}
	w.refused(l.primary, "failover --cluster shop", "cannot connect to")
	began := time.Now()
	w.plainly(l.replica, "server restart %s", l.replica.Name)
	w.plainly(l.replica, "cluster restart shop")
	w.await(movesCheck, "the restart waits, or the filtered replica has been replaced", func(context.Context) error {
		if out := w.plainly(l.replica, "cluster show shop"); !strings.Contains(out, "cannot become the primary") && slices.Contains(w.shopHosts(), l.primary) {
			return errors.New(out)
		}
		return nil
	})
	if moves := w.automaticActions(began); strings.Contains(moves, "PrimaryMoved") {
		w.violate(movesCheck, "a planned change has chosen the filtered node:%s", moves)
	}
}

// cutLinkToPrimary separates the primary's machine from the one without a node of shop.
func cutLinkToPrimary(w *world) {
	l := w.pinPrimary(nil)
	w.awaitPrimaryMove(l, func() { w.network.Cut(l.primary.Host.Address, l.neither.Host.Address) })
	w.forgetMoves()
}

// cutPrimaryFromBucket takes the bucket from a machine that has the primary and leads the control plane.
func cutPrimaryFromBucket(w *world) {
	if m := w.controlLeader(); !slices.Contains(w.shopHosts(), m) {
		w.plainly(m, "server restart %s", m.Name)
	}
	l := w.pinPrimary(w.controlLeader())
	began := w.awaitPrimaryMove(l, func() { w.network.Cut(l.primary.Host.Address, w.east.s3Address) })
	w.awaitMoveEvent(l, "ControlPlaneMoved", began)
	w.plainly(l.replica, "snapshot create %s --cluster shop %s", w.newBackup(), l.replica.viaAPI())
	w.awaitConditions(l.replica, "BucketUnreachable "+l.primary.Name)
	w.forgetMoves()
}

// cutReplicaFromBucket takes the bucket from the replica's machine, and checks what the operator is told.
func cutReplicaFromBucket(w *world) {
	l := w.pinPrimary(nil)
	w.network.Cut(l.replica.Host.Address, w.east.s3Address)
	l.primary.AwaitOutput("server ls", "Degraded: .*shard 0 of shop.* cannot read the bucket")
	w.refused(l.primary, "failover --cluster shop", "cannot read the bucket")

	// Three nodes need every machine.
	name := w.newName("waiting")
	w.plainly(l.primary, "cluster create %s --acl-name shop --num-replicas-per-shard 2 --node-memory 256MiB", name)
	l.primary.AwaitOutput("cluster show "+name, "reason +node .*bucket")
	w.network.Heal()
	w.plainly(l.primary, "cluster delete %s --wait", name)
	w.forgetMoves()
}

// pinPrimary puts shop's primary on a machine, or on any if that is nil. It then does not follow etcd's leader.
func (w *world) pinPrimary(on *machine) (l shopLayout) {
	w.await(healthCheck, "shop's nodes stay where they are", w.east.settled)
	hosts := w.shopHosts()
	if l.primary = on; on == nil {
		l.primary = pick(w.rand, hosts)
	}
	for _, m := range l.primary.others() {
		if slices.Contains(hosts, m) {
			l.replica = m
		} else {
			l.neither = m
		}
	}
	for _, n := range w.shopNodes() {
		if n.Host == l.primary.Name {
			l.port = n.Endpoint.Port
			w.plainly(l.primary, "failover --cluster shop --to %s", n.Name)
		}
	}
	return l
}

func (w *world) controlLeader() (leader *machine) {
	m := w.east.reachable()
	etcd, err := member.Dial(m.Dir, m.State().Self.ClientURL())
	w.must(err)
	defer etcd.Close()
	w.await(healthCheck, "a control plane leads", func(ctx context.Context) error {
		r, err := etcd.Get(ctx, "/redoubt-control/leader/", clientv3.WithFirstCreate()...)
		if err != nil {
			return err
		}
		for _, leader = range w.east.machines {
			if len(r.Kvs) > 0 && string(r.Kvs[0].Value) == leader.Name {
				return nil
			}
		}
		return errors.New("none does")
	})
	return leader
}

// awaitPrimaryMove causes a fault, and waits until clients write again through each machine and through a sidecar,
// while the fault lasts. It prints their longest pauses, and returns when the fault began.
func (w *world) awaitPrimaryMove(l shopLayout, fault func()) time.Time {
	sidecar, stop := w.writeThroughSidecar()
	defer stop()
	writers := []*timedWriter{
		{route: "the primary's machine", client: w.east.app.newClient(l.primary.Host.Address)},
		{route: "the replica's machine", client: w.east.app.newClient(l.replica.Host.Address)},
		{route: "the third machine", client: w.east.app.newClient(l.neither.Host.Address)},
	}
	for _, writer := range writers {
		defer writer.client.Close()
		defer repeat(100*time.Millisecond, writer.write)()
	}
	writers = append(writers, sidecar)
	w.awaitWriters(writers)
	began := time.Now()
	fault()
	w.awaitMoveEvent(l, "PrimaryMoved", began)
	w.awaitWriters(writers)
	for _, writer := range writers {
		w.t.Logf("  longest pause through %s: %.1f s", writer.route, time.Duration(writer.longest.Load()).Seconds())
	}
	return began
}

// writeThroughSidecar starts a sidecar with a default client behind it, and waits for the first write.
func (w *world) writeThroughSidecar() (_ *timedWriter, stop func()) {
	var nodes []string
	for _, m := range w.east.machines {
		nodes = append(nodes, m.Host.Address+":"+w.east.app.port())
	}
	ca, address := w.file(""), testenv.FreeAddr(w)
	w.plainly(w.east.reachable(), "cluster connection shop --ca-file %s", ca)
	sidecar := testenv.Start(w, cluster.Command(w.program, nil, "relay", "--nodes", strings.Join(nodes, ","), "--node-ca", ca,
		"--listen", address, "--metrics-listen", testenv.FreeAddr(w)))
	w.journal.Printf("a sidecar logs to %s", sidecar.LogPath())
	writer := &timedWriter{route: "a sidecar", client: redis.NewClient(&redis.Options{Addr: address, Username: "shop", Password: w.password})}
	stopWriting := repeat(100*time.Millisecond, writer.write)
	w.Cleanup(stopWriting)
	w.awaitWriters([]*timedWriter{writer})
	return writer, func() {
		writer.client.Close()
		stopWriting()
		sidecar.Kill()
	}
}

// awaitMoveEvent waits for an event of the primary's machine.
func (w *world) awaitMoveEvent(l shopLayout, reason string, since time.Time) {
	w.await(movesCheck, l.primary.Name+" has the event "+reason, func(ctx context.Context) error {
		return l.replica.withAPI(func(api *apiclient.Client) error {
			events, err := api.Events(ctx, "hosts/"+l.primary.Name, 100)
			for _, e := range events {
				if e.Reason == reason && e.Time.After(since) {
					w.t.Logf("  %s after %.1f s: %s", reason, e.Time.Sub(since).Seconds(), e.Message)
					return nil
				}
			}
			return errors.Join(errors.New("it has none"), err)
		})
	})
}

// timedWriter measures the pauses between one client's acknowledged writes.
type timedWriter struct {
	route   string
	client  *redis.Client
	last    atomic.Pointer[time.Time]
	longest atomic.Int64
}

func (t *timedWriter) write(ctx context.Context) {
	if t.client.Set(ctx, "visited", 1, 0).Err() != nil {
		return
	}
	if last := t.last.Load(); last != nil {
		t.longest.Store(max(t.longest.Load(), int64(time.Since(*last))))
	}
	t.last.Store(new(time.Now()))
}

func (w *world) awaitWriters(writers []*timedWriter) {
	since := time.Now()
	w.await(movesCheck, "all clients write", func(context.Context) error {
		for _, writer := range writers {
			if last := writer.last.Load(); last == nil || last.Before(since) {
				return fmt.Errorf("none does through %s", writer.route)
			}
		}
		return nil
	})
}
