package store

import (
	"bytes"
	"encoding/json"
	"slices"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
)

// statusGuard begins the stored status of a cluster in cluster mode. A control plane without cluster mode would
// restart its nodes as standalone ones, but skips a cluster whose status it cannot parse. Every version expects
// times in "applied", so such a control plane fails there, and logs this text. The bytes are a stored format.
// A cluster with a mirror has it too, because it may inherit shards.
const statusGuard = `{"applied":{"":"cluster mode requires a newer control plane"},"guarded":`

// protectionGuard does the same for a cluster with deletion protection, inside any statusGuard. An older control plane
// that starts later therefore deletes nothing of it. Its API drops the field from the spec but copies the status, so
// this guard is also the lasting record of the protection. The bytes are a stored format.
const protectionGuard = `{"applied":{"":"deletion protection requires a newer control plane"},"protected":`

// put stores a resource, and guards its status if older control planes must not reconcile it.
func (c *Collection[S]) put(name string, r *wire.Resource[S]) clientv3.Op {
	stored := *r
	if isProtected(r) {
		stored.Status = guardStatus(protectionGuard, stored.Status)
	}
	if c.kind.guarded != nil && c.kind.guarded(&r.Spec) {
		stored.Status = guardStatus(statusGuard, stored.Status)
	}
	return put(c.key(name), &stored)
}

// unguard reverses put. It also undoes what an older control plane's API has done to a protected cluster.
func unguard[S any](r *wire.Resource[S]) {
	status, _ := unguardStatus(statusGuard, r.Status)
	status, protected := unguardStatus(protectionGuard, status)
	r.Status = status
	if c, ok := any(&r.Spec).(*spec.Cluster); ok && protected {
		c.DeletionProtection, r.Deleting = new(true), nil
	}
}

func isProtected[S any](r *wire.Resource[S]) bool {
	c, ok := any(&r.Spec).(*spec.Cluster)
	return ok && c.Protected()
}

func guardStatus(guard string, status json.RawMessage) json.RawMessage {
	if len(status) == 0 {
		status = []byte("null")
	}
	return slices.Concat([]byte(guard), []byte(status), []byte("}"))
}

// unguardStatus reverses guardStatus, and returns any other status unchanged.
func unguardStatus(guard string, stored json.RawMessage) (_ json.RawMessage, guarded bool) {
	rest, guarded := bytes.CutPrefix(stored, []byte(guard))
	switch {
	case !guarded:
		return stored, false
	case string(rest) == "null}":
		return nil, true
	}
	return bytes.TrimSuffix(rest, []byte("}")), true
}
