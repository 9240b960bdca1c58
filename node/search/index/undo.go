package index

import "github.com/redoubtdb/redoubt/data/keyspace"

// Detach is Preserve for a document that is about to be replaced or removed, but whose value a rollback
// may bring back. Later changes of that value must not reach the open views.
func (x *Index) Detach(ks *keyspace.Keyspace, key string) {
	if d := x.byKey.get(key); d != nil && d.object != nil {
		x.Preserve(ks, []byte(key), d.object)
	}
}

// SetFailures restores Stats.Failures after a rollback.
func (x *Index) SetFailures(f Failures) { x.failures = f }
