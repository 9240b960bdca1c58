// Package roster stores the machines of an installation in etcd, and decides which of them are etcd members.
//
// Joining and removing only change a machine's record. [Plan] then derives one membership change at a time from the
// records, so an interrupted join or removal needs no clean-up. Package etcdkeys lists the keys.
package roster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdauth"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
)

const (
	rosterPrefix   = etcdkeys.ServerRoster
	generationKey  = rosterPrefix + "generation"
	recoveringKey  = rosterPrefix + "recovering"
	machinesPrefix = rosterPrefix + "machines/"
	removedPrefix  = etcdkeys.ServerRemoved
	tokensPrefix   = etcdkeys.ServerTokens
	lockKey        = etcdkeys.ServerLock
)

// Refusal is an error that a retry does not fix.
type Refusal string

func (r Refusal) Error() string { return string(r) }

// Refusef formats a Refusal.
func Refusef(format string, args ...any) error { return Refusal(fmt.Sprintf(format, args...)) }

// IsRefusal reports whether err wraps a Refusal.
func IsRefusal(err error) bool { return errors.As(err, new(Refusal)) }

// Machine is one server.
type Machine struct {
	ID       string `json:"id"` // random; a wiped machine gets another
	Name     string `json:"name"`
	Address  string `json:"address"`
	AZ       string `json:"az"`
	EtcdPort int    `json:"etcd_port"` // the next two ports are for raft and for other servers
	Removing bool   `json:"removing,omitempty"`
	// While a machine is Moving to another address, Member is the ID of its etcd member, or 0.
	Moving bool   `json:"moving,omitempty"`
	Member uint64 `json:"member,omitempty"`
}

// At returns the machine's address with a port.
func (m Machine) At(port int) string { return net.JoinHostPort(m.Address, strconv.Itoa(port)) }

// ClientURL is where its etcd member serves clients.
func (m Machine) ClientURL() string { return "https://" + m.At(m.EtcdPort) }

// RaftURL is where its etcd member serves other members.
func (m Machine) RaftURL() string { return "https://" + m.At(m.EtcdPort+1) }

// ServerAddr is where it serves joins and other servers.
func (m Machine) ServerAddr() string { return m.At(m.EtcdPort + 2) }

// Member is an entry of etcd's member list.
type Member struct {
	ID      uint64 `json:"id"`
	RaftURL string `json:"raft_url"`
	Learner bool   `json:"learner,omitempty"`
	Started bool   `json:"started,omitempty"` // it has run at least once
}

// View is the roster together with etcd's member list.
type View struct {
	Generation int       `json:"generation"`
	Recovering bool      `json:"recovering,omitempty"`
	Machines   []Machine `json:"machines"` // sorted by name
	Members    []Member  `json:"members"`
	Revision   int64     `json:"revision,omitempty"` // at which it was read; earlier versions omit it
}

// Same reports whether two views differ at most in when they were read.
func (v View) Same(o View) bool {
	return v.Generation == o.Generation && v.Recovering == o.Recovering && slices.Equal(v.Machines, o.Machines) && slices.Equal(v.Members, o.Members)
}

func find[T any](all []T, match func(T) bool) (found T, ok bool) {
	if i := slices.IndexFunc(all, match); i >= 0 {
		return all[i], true
	}
	return found, false
}

// ByName finds a machine.
func (v View) ByName(name string) (Machine, bool) {
	return find(v.Machines, func(m Machine) bool { return m.Name == name })
}

// ByID finds a machine.
func (v View) ByID(id string) (Machine, bool) {
	return find(v.Machines, func(m Machine) bool { return m.ID == id })
}

// MemberOf finds a machine's etcd member.
func (v View) MemberOf(m Machine) (Member, bool) {
	if record, listed := v.ByID(m.ID); listed {
		m = record
	}
	return find(v.Members, func(e Member) bool {
		if owner, moving := find(v.Machines, func(o Machine) bool { return o.Moving && o.Member == e.ID }); moving {
			return owner.ID == m.ID
		}
		return !m.Moving && e.RaftURL == m.RaftURL()
	})
}

// Role is a machine's part in etcd.
type Role string

// The roles.
const (
	Voter   Role = "voter"
	Learner Role = "learner"
	Worker  Role = "worker" // no etcd member
)

// Role returns a machine's role.
func (v View) Role(m Machine) Role {
	switch e, ok := v.MemberOf(m); {
	case !ok:
		return Worker
	case e.Learner:
		return Learner
	}
	return Voter
}

// With returns the machines that have a role.
func (v View) With(role Role) []Machine {
	return filter(v.Machines, func(m Machine) bool { return v.Role(m) == role })
}

func filter(all []Machine, keep func(Machine) bool) []Machine {
	return slices.DeleteFunc(slices.Clone(all), func(m Machine) bool { return !keep(m) })
}

// Endpoints returns the voters' client URLs, sorted.
func (v View) Endpoints() (urls []string) {
	for _, m := range v.With(Voter) {
		urls = append(urls, m.ClientURL())
	}
	slices.Sort(urls)
	return urls
}

// Read returns the current view. Its reads are linearizable, so it fails without a quorum.
func Read(ctx context.Context, etcd *clientv3.Client) (View, error) {
	keys, err := etcd.Get(ctx, rosterPrefix, clientv3.WithPrefix())
	if err != nil {
		return View{}, fmt.Errorf("read the list of servers: %w", err)
	}
	list, err := etcd.MemberList(ctx)
	if err != nil {
		return View{}, fmt.Errorf("list etcd's members: %w", err)
	}
	if list.Header.ClusterId != keys.Header.ClusterId {
		return View{}, errors.New("two different etcd clusters have answered")
	}
	v := View{Revision: keys.Header.Revision}
	for _, kv := range keys.Kvs {
		switch key := string(kv.Key); {
		case key == generationKey:
			v.Generation, err = strconv.Atoi(string(kv.Value))
		case key == recoveringKey:
			v.Recovering = true
		case strings.HasPrefix(key, machinesPrefix):
			var m Machine
			err = json.Unmarshal(kv.Value, &m)
			v.Machines = append(v.Machines, m)
		}
		if err != nil {
			return View{}, fmt.Errorf("etcd key %s: %w", kv.Key, err)
		}
	}
	if v.Generation == 0 {
		return View{}, errors.New("etcd has no list of servers")
	}
	for _, m := range list.Members {
		v.Members = append(v.Members, Member{ID: m.ID, RaftURL: m.PeerURLs[0], Learner: m.IsLearner, Started: m.Name != ""})
	}
	return v, nil
}

func put(m Machine) clientv3.Op {
	b, _ := json.Marshal(m) // plain fields
	return clientv3.OpPut(machinesPrefix+m.Name, string(b))
}

func admit(ctx context.Context, etcd *clientv3.Client, m Machine) error {
	return errors.Join(etcdauth.AdmitHost(ctx, etcd, m.Name), etcdauth.AdmitControl(ctx, etcd, m.ID))
}

// Seed writes a view's records and users into a new etcd, and enables authentication.
func Seed(ctx context.Context, etcd *clientv3.Client, v View) error {
	if err := etcdauth.Prepare(ctx, etcd); err != nil {
		return err
	}
	ops := []clientv3.Op{clientv3.OpPut(generationKey, strconv.Itoa(v.Generation))}
	if v.Recovering {
		ops = append(ops, clientv3.OpPut(recoveringKey, ""))
	}
	for _, m := range v.Machines {
		if err := admit(ctx, etcd, m); err != nil {
			return err
		}
		ops = append(ops, put(m))
	}
	for _, op := range ops {
		if _, err := etcd.Do(ctx, op); err != nil {
			return err
		}
	}
	_, err := etcd.AuthEnable(ctx)
	return err
}

// Register adds a machine and creates its etcd users. The same machine may repeat it.
func Register(ctx context.Context, etcd *clientv3.Client, m Machine) error {
	for {
		v, err := Read(ctx, etcd)
		if err != nil {
			return err
		}
		if err := v.CheckJoin(m); err != nil {
			return err
		}
		if done, err := putIfUnchanged(ctx, etcd, v, m); err != nil {
			return err
		} else if done {
			return admit(ctx, etcd, m)
		}
	}
}

// putIfUnchanged lists a machine, unless a record or tombstone was written after v was read.
func putIfUnchanged(ctx context.Context, etcd *clientv3.Client, v View, m Machine) (bool, error) {
	unchanged := func(prefix string) clientv3.Cmp {
		return clientv3.Compare(clientv3.ModRevision(prefix), "<", v.Revision+1).WithPrefix()
	}
	r, err := etcd.Txn(ctx).If(unchanged(machinesPrefix), unchanged(removedPrefix)).Then(put(m), clientv3.OpDelete(removedPrefix+m.ID)).Commit()
	return err == nil && r.Succeeded, err
}

// FinishRecovery clears View.Recovering.
func FinishRecovery(ctx context.Context, etcd *clientv3.Client) error {
	_, err := etcd.Delete(ctx, recoveringKey)
	return err
}
