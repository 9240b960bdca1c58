package merge

import "github.com/redoubtdb/redoubt/data/keyspace"

// Walk is Verify that also gives each key to fn, grouped by database.
func (k *Keys) Walk(fn func(db int, ref keyspace.Ref) error) error {
	return k.verify(nil, k.sections(k.records), wholeKeys(fn))
}
