package operator

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/server/member"
	"github.com/redoubtdb/redoubt/server/peer"
	"github.com/redoubtdb/redoubt/server/rolemove"
)

// These modifiers choose the roles of the machine that gets a grey fault.
const (
	onLeader  modifier = "on-leader"  // the primary, and the leaders of etcd and the control plane
	onPrimary modifier = "on-primary" // the primary, and a follower of etcd
	onReplica modifier = "on-replica" // the replica, and etcd's leader
)

var anyRole = []modifier{onLeader, onPrimary, onReplica}

const (
	// faultTime is how long a fault lasts at least. It covers two probes, and the move that they may cause.
	faultTime = 25 * time.Second
	// sessionKey expires in an hour, so a clock that is two hours ahead would delete it.
	sessionKey = "session"
)

// A greyFault breaks a part of one machine. l is the layout before the fault.
type greyFault func(w *world, m *machine, l shopLayout) (repair func())

// grey returns the action that causes a fault on a machine with the step's roles.
func grey(fault greyFault) action {
	return action{func(w *world) { w.endure(w.chooseVictim(), fault) }, anyRole}
}

// chooseVictim returns a machine with a node of shop. A step without a modifier gets a random one.
func (w *world) chooseVictim() *machine {
	if w.modifier == "" {
		w.modifier = pick(w.rand, anyRole)
	}
	w.await(healthCheck, "shop's nodes stay where they are", w.east.settled)
	hosts := w.shopHosts()
	if leader := w.controlLeader(); w.modifier == onLeader && slices.Contains(hosts, leader) {
		return leader // saves a restart
	}
	return pick(w.rand, hosts)
}

// giveRoles gives a machine the roles of the step's modifier.
func (w *world) giveRoles(m *machine) shopLayout {
	other := slices.DeleteFunc(w.shopHosts(), func(o *machine) bool { return o == m })[0]
	primary, etcdLeader := m, m
	switch w.modifier {
	case onLeader:
		w.await(healthCheck, m.Name+" leads the control plane", func(context.Context) error {
			if leader := w.controlLeader(); leader != m {
				w.plainly(leader, "server restart %s", leader.Name)
				return fmt.Errorf("%s does", leader.Name)
			}
			return nil
		})
	case onPrimary:
		etcdLeader = other
	case onReplica:
		primary = other
	}
	w.moveEtcdLeader(etcdLeader)
	return w.pinPrimary(primary)
}

// endure requires that a client behind a sidecar writes while a fault lasts, without an operator. It records the
// client's longest pause, up to the return to health.
func (w *world) endure(m *machine, fault greyFault) {
	l := w.giveRoles(m)
	w.send(w.east, "shop", "SET", sessionKey, 1, "EX", 3600)
	writer, stop := w.writeThroughSidecar()
	defer stop()
	m.isolated = true // the operator works on another machine
	w.east.aimApplication()
	w.journal.Printf("the fault begins on %s; the primary is on %s, and the replica on %s", m.Name, l.primary.Name, l.replica.Name)

	began, repair := time.Now(), fault(w, m, l)
	if !w.brief {
		time.Sleep(faultTime - time.Since(began))
	}
	w.awaitWriters([]*timedWriter{writer})
	w.journal.Printf("the fault ends, after a pause of %v", time.Duration(writer.longest.Load()))
	repair()
	w.awaitHealth()
	w.awaitWriters([]*timedWriter{writer})

	pause := time.Duration(writer.longest.Load())
	w.pauses[step{w.steps[len(w.steps)-1].action, w.modifier}] = pause
	w.t.Logf("  longest pause through a sidecar: %.1f s%s", pause.Seconds(), w.automaticActions(began))
	w.checkKey("shop", sessionKey)
	w.forgetMoves()
}

// forgetMoves ends the faults, and restarts the servers whose moves would delay those of a later step.
func (w *world) forgetMoves() {
	w.awaitHealth()
	for _, m := range w.east.machines {
		if len(w.attemptedMoves(m)) > 0 {
			w.plainly(m, "server restart %s", m.Name)
		}
	}
}

func (w *world) attemptedMoves(m *machine) (attempts []rolemove.Attempt) {
	peers := peer.NewClient(m.Dir)
	defer peers.Close()
	w.await(healthCheck, m.Name+" reports its moves", func(ctx context.Context) error {
		r, err := peer.Fitness.Call(ctx, peers, m.State().Self, peer.None{})
		attempts = r.Attempts
		return err
	})
	return attempts
}

func (m *machine) leadsEtcd(ctx context.Context) bool {
	page, _ := member.MetricsPage(ctx, m.Dir)
	return strings.Contains(page, "\netcd_server_is_leader 1")
}

func (w *world) moveEtcdLeader(to *machine) {
	w.await(healthCheck, to.Name+" leads etcd", func(ctx context.Context) error {
		for _, m := range to.others() {
			if m.leadsEtcd(ctx) {
				return m.withEtcd(func(etcd *clientv3.Client) error {
					next, _ := m.State().View.MemberOf(to.State().Self)
					_, err := etcd.MoveLeader(ctx, next.ID)
					return err
				})
			}
		}
		if !to.leadsEtcd(ctx) {
			return errors.New("no machine does")
		}
		return nil
	})
}

// withEtcd calls use with a client of the machine's own member.
func (m *machine) withEtcd(use func(*clientv3.Client) error) error {
	etcd, err := member.Dial(m.Dir, m.State().Self.ClientURL())
	if err != nil {
		return err
	}
	defer etcd.Close()
	return use(etcd)
}
