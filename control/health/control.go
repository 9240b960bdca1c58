package health

import (
	"context"
	"slices"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
)

// The keys in which the elected control plane records what only it checks. Each is absent while nothing is wrong.
const (
	findingsPrefix = etcdkeys.ControlFindings
	// HaltedKey says why it does not act.
	HaltedKey = findingsPrefix + "halted"
	// DifferingKey has the names of the etcd clusters whose members have different data, separated by spaces.
	DifferingKey = findingsPrefix + "differing-etcds"
)

// ControlFindings are the values of those keys.
type ControlFindings struct {
	Halted    string
	Differing []string
}

// ReadControlFindings reads them.
func ReadControlFindings(ctx context.Context, etcd clientv3.KV) (f ControlFindings, _ error) {
	r, err := etcd.Get(ctx, findingsPrefix, clientv3.WithPrefix())
	if err != nil {
		return f, err
	}
	for _, kv := range r.Kvs {
		switch string(kv.Key) {
		case HaltedKey:
			f.Halted = string(kv.Value)
		case DifferingKey:
			f.Differing = strings.Fields(string(kv.Value))
		}
	}
	return f, nil
}

func (s subject) checkControlPlane(f *Fleet) {
	switch {
	case !f.Elected && slices.ContainsFunc(s.machines, func(m Machine) bool { return m.Restarting }):
	case !f.Elected:
		s.add(condition.NoControlPlane, warning, "no control plane is the leader, so failed nodes are not replaced and no backups are taken")
	case f.Control.Halted != "":
		s.add(condition.ControlPlaneHalted, critical, "%s", f.Control.Halted)
	}
	for _, name := range f.Control.Differing {
		s.in("etcd "+name).add(condition.EtcdMembersDiffer, critical, "the members of etcd cluster %s have different data", name)
	}
}
