package store

import (
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
)

// pinsPrefix has the second record that release 880de4ed keeps of each pin. Its servers pin a cluster again that has
// such a record and no upgrade policy.
const pinsPrefix = etcdkeys.ControlPins

// dropPinRecord is the clusters' kind.alongside. It deletes the record together with its pin.
func dropPinRecord(was, is *wire.Resource[spec.Cluster]) []clientv3.Op {
	if was == nil || (is != nil && is.Spec.UpgradePolicy == was.Spec.UpgradePolicy) {
		return nil
	}
	return []clientv3.Op{clientv3.OpDelete(pinsPrefix + was.Spec.Name)}
}
