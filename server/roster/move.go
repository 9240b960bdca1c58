package roster

import (
	"context"
	"fmt"
	"slices"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// Relocated returns the view with a machine and its member at the address of to.
func (v View) Relocated(to Machine) View {
	i := slices.IndexFunc(v.Machines, func(m Machine) bool { return m.ID == to.ID })
	if i < 0 || v.Machines[i].RaftURL() == to.RaftURL() {
		return v
	}
	e, isMember := v.MemberOf(to)
	v.Machines, v.Members = slices.Clone(v.Machines), slices.Clone(v.Members)
	m := &v.Machines[i]
	m.Address, m.EtcdPort, m.Moving, m.Member = to.Address, to.EtcdPort, true, e.ID
	if isMember {
		v.Members[slices.Index(v.Members, e)].RaftURL = to.RaftURL()
	}
	return v
}

// Locates reports whether the view has a machine at its address, with no change under way.
func (v View) Locates(m Machine) bool {
	record, _ := v.ByID(m.ID)
	return !record.Moving && record.RaftURL() == m.RaftURL()
}

// moveStep writes a machine's record, or gives its member another raft URL if that is set.
type moveStep struct {
	record  Machine
	raftURL string
}

// planMove returns the next step of a machine towards the address of to. etcd cannot change a record and a member in
// one transaction, so the record names the member meanwhile.
func planMove(v View, to Machine) (moveStep, error) {
	m, listed := v.ByID(to.ID)
	if !listed {
		return moveStep{}, fmt.Errorf("server %s is not listed", to.Name)
	}
	own, isMember := v.MemberOf(m)
	if !m.Moving {
		m.Moving, m.Member = true, own.ID
		return moveStep{record: m}, nil
	}
	for _, o := range v.Machines {
		e, _ := v.MemberOf(o)
		if o.ID == m.ID || e.RaftURL != to.RaftURL() && (o.Moving || o.RaftURL() != to.RaftURL()) {
			continue
		}
		// Machines may exchange addresses, and etcd refuses a URL twice. Raft also works over a member's own connections.
		if parked := "https://" + to.ServerAddr(); isMember && o.Moving && own.RaftURL != parked {
			return moveStep{m, parked}, nil
		}
		return moveStep{}, fmt.Errorf("server %s is still listed at %s: start it with its new --address, or give this machine another one", o.Name, to.At(to.EtcdPort))
	}
	if isMember && own.RaftURL != to.RaftURL() {
		return moveStep{m, to.RaftURL()}, nil
	}
	m.Address, m.EtcdPort, m.Moving, m.Member = to.Address, to.EtcdPort, false, 0
	return moveStep{record: m}, nil
}

// Move records a machine's new address, and returns the view that has it. It can be repeated after any error.
func Move(ctx context.Context, etcd *clientv3.Client, to Machine) (View, error) {
	unlock, err := Lock(ctx, etcd, "the change of "+to.Name+"'s address")
	if err != nil {
		return View{}, err
	}
	defer unlock()
	for {
		v, err := Read(ctx, etcd)
		if err != nil || v.Locates(to) {
			return v, err
		}
		step, err := planMove(v, to)
		if err != nil {
			return v, err
		}
		if step.raftURL != "" {
			_, err = etcd.MemberUpdate(ctx, step.record.Member, []string{step.raftURL})
		} else {
			_, err = putIfUnchanged(ctx, etcd, v, step.record)
		}
		if err != nil {
			return v, err
		}
	}
}

// MoveAdvice is for a machine that may have lost its address.
const MoveAdvice = "If a machine's address has changed, stop its server and run `redoubt server --address NEW` on it"
