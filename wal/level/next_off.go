//go:build !nextlevel

package level

import "time"

// Newest is the highest level that this build reads and writes.
const Newest = newest

// Memory is for how long a node is reckoned with that is not there any more.
const Memory = 5 * time.Minute
