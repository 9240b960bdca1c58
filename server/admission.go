package server

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/internal/buildinfo"
	"github.com/redoubtdb/redoubt/internal/sys/wallclock"
	"github.com/redoubtdb/redoubt/internal/telemetry/audit"
	"github.com/redoubtdb/redoubt/server/etcdstate"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/peer"
	"github.com/redoubtdb/redoubt/server/roster"
	"github.com/redoubtdb/redoubt/server/setup"
	"github.com/redoubtdb/redoubt/server/timing"
)

// admission decides which machines may call this server, and which may join.
type admission struct {
	dir    home.Dir
	self   roster.Machine
	etcd   *clientv3.Client
	clock  *wallclock.Clock
	state  func() home.State
	status func() *roster.Status
	audit  *audit.Log
	log    *slog.Logger
}

// authorize accepts the machines of the saved roster, so that a recovery works without etcd. Only a fresh read
// shows that a machine is not listed.
func (a admission) authorize(ctx context.Context, caller string) error {
	if _, listed := a.state().View.ByID(caller); listed {
		return nil
	}
	v, err := etcdstate.ReadView(ctx, a.etcd)
	if _, listed := v.ByID(caller); err != nil || listed {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, timing.EtcdTimeout)
	defer cancel()
	removedAt, err := roster.RemovedAt(ctx, a.etcd, caller)
	if err != nil {
		return err
	}
	return &peer.NotListedError{Absence: roster.Absence{Generation: v.Generation, RemovedAt: removedAt}}
}

// admit registers a machine that has a valid token.
func (a admission) admit(ctx context.Context, r peer.JoinRequest) (w peer.Welcome, err error) {
	defer func() {
		if err != nil {
			a.log.Warn("a join has failed", "err", err)
		}
	}()
	if !a.status().Quorum {
		return w, fmt.Errorf("server %s is %w", a.self.Name, etcdstate.ErrNoQuorum)
	}
	event := audit.Event{
		Action: "server.join", Actor: "join-token " + roster.Token{Secret: r.Secret}.ID(), Address: peer.CallerAddress(ctx),
		Resource: fmt.Sprintf("server/%.100s", r.Machine.Name),
	}
	defer func() { a.audit.Record(withOutcome(event, err)) }()
	ctx, cancel := context.WithTimeout(ctx, timing.ChangeTimeout)
	defer cancel()
	if err := cmp.Or(roster.CheckToken(ctx, a.etcd, r.Secret, a.clock.Agreed()), setup.CheckMachine(r.Machine)); err != nil {
		return w, err
	}
	if spec.CompareEngines(r.Version, buildinfo.Version()) < 0 {
		return w, roster.Refusef("this machine has Redoubt %s, and server %s has %s: install that version or a later one", r.Version, a.self.Name, buildinfo.Version())
	}
	a.announceJoin(ctx, r.Machine)
	if err := roster.Register(ctx, a.etcd, r.Machine); err != nil {
		return w, err
	}
	v, err := roster.Read(ctx, a.etcd)
	if err != nil {
		return w, err
	}
	a.log.Info("a machine has joined", "server", r.Machine.Name, "address", r.Machine.Address)
	secrets, err := a.dir.Secrets()
	return peer.Welcome{Shared: a.state().Shared, Secrets: secrets, View: v}, err
}

// announceJoin does nothing for a repeated join, which would extend the time limit.
func (a admission) announceJoin(ctx context.Context, m roster.Machine) {
	if _, listed := a.state().View.ByID(m.ID); !listed {
		etcdstate.AnnounceTransition(ctx, a.etcd, m, roster.Joining)
	}
}
