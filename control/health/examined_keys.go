package health

import (
	"slices"
	"strings"

	"github.com/redoubtdb/redoubt/control/health/condition"
)

// MasterKeys are IDs as package masterkey gives them.
type MasterKeys struct {
	InUse  []string // by this command and by the examined nodes; an ID may repeat
	Copies []string // in the files that the operator has named as copies
}

// check asks for a copy of each key that is in a file. No machine can see whether one exists elsewhere, so it is
// unchecked until the operator shows it.
func (k MasterKeys) check(s subject) {
	inFiles := slices.DeleteFunc(slices.Clone(k.InUse), func(id string) bool { return !strings.HasPrefix(id, "file#") })
	slices.Sort(inFiles)
	inFiles = slices.Compact(inFiles)
	missing := slices.DeleteFunc(slices.Clone(inFiles), func(id string) bool { return slices.Contains(k.Copies, id) })

	switch {
	case len(inFiles) == 0:
	case len(missing) == 0:
		s.pass("the copy has the master key %s", enumerate(inFiles))
	case len(k.Copies) == 0:
		s.unchecked("whether the master key "+enumerate(inFiles)+" has a copy: without the key, the data in the bucket is unreadable",
			"Keep a copy of the key's file apart from these machines and the bucket. To check it, run `redoubt doctor --key-copy FILE`.")
	default:
		s.add(condition.KeyCopyIncomplete, warning, "the copy lacks the master key %s", enumerate(missing))
	}
}
