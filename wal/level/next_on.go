//go:build nextlevel

package level

import (
	"os"
	"time"
)

// With the build tag nextlevel a build is one level ahead: it stands for the version
// to come in tests of an upgrade. What its level brings is in data/command/nextlevel.go.
const Newest = newest + 1

// Memory is for how long a node is reckoned with that is not there any more.
var Memory = 5 * time.Minute

func init() {
	table = append(table, Level{Newest, "the effect NEXTLEVEL.SET"})
	if d, err := time.ParseDuration(os.Getenv("REDOUBT_LEVEL_MEMORY")); err == nil {
		Memory = d
	}
}
