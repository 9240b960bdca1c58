package rdb

import "fmt"

// Valkey's versions after valkeyVersion only add a value type each.
const (
	typeValkeyPathHash    = 23 // version 81, Valkey 9.2
	typeValkeyExpiringSet = 24 // version 82, in development for Valkey 10

	maxValkeyVersion = 82
)

const pathHashes = "path hashes of Valkey 9.2"

func isValkeyVersion(v int) bool { return v >= valkeyVersion && v <= maxValkeyVersion }

// valkeyValue handles the types after lastValkeyType, for which Redoubt has no equivalent.
func (d *decoder) valkeyValue(typ byte) error {
	switch typ {
	case typeValkeyPathHash:
		p := &passer{in: d.in}
		p.times(p.length(), func() {
			p.str() // the path, which its fields and values follow
			p.times(p.length(), func() { p.str(); p.str() })
		})
		return d.leaveValue(p, pathHashes)
	case typeValkeyExpiringSet:
		return fmt.Errorf("%w: a Valkey set with expiring members (type %d), which redoubt cannot skip; "+
			"remove the expiry times on the source server and save again", ErrUnsupported, typ)
	}
	return fmt.Errorf("%w: unknown Valkey value type %d", ErrCorrupt, typ)
}
