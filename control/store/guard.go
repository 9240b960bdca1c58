package store

import (
	"bytes"
	"encoding/json"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
)

// Releases up to 880de4ed store the status of some clusters inside a guard, which their predecessors could not parse.
// The bytes are a stored format.
const (
	// statusGuard begins the status of a cluster in cluster mode, or with a mirror.
	statusGuard = `{"applied":{"":"cluster mode requires a newer control plane"},"guarded":`
	// protectionGuard begins that of a cluster with deletion protection, inside any statusGuard.
	protectionGuard = `{"applied":{"":"deletion protection requires a newer control plane"},"protected":`
)

// unguard removes the guards from a stored status. A protectionGuard outranks the rest of the resource, which a control
// plane that did not know the protection may have rewritten, or marked as deleted.
func unguard[S any](r *wire.Resource[S]) {
	status, _ := unguardStatus(statusGuard, r.Status)
	status, protected := unguardStatus(protectionGuard, status)
	r.Status = status
	if c, ok := any(&r.Spec).(*spec.Cluster); ok && protected {
		c.DeletionProtection, r.Deleting = new(true), nil
	}
}

// unguardStatus returns the status inside a guard, and any other status unchanged.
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
