package node

import (
	"errors"
	"sync/atomic"
)

// CheckReady returns nil if a rolling change may rely on the node: it is the primary, or a replica that has built the
// search indexes of the data that it loaded.
func CheckReady(n *Node) error {
	switch role := n.Role(); {
	case role == RoleLoading:
		return errors.New(role.String())
	case n.firstBuild.pending(role, n.engine.Search.Building()):
		return errors.New("building search indexes")
	}
	return nil
}

// firstBuild tracks the build of the search indexes after a load. Later builds do not count, or FT.CREATE would take
// all replicas out of service at once.
type firstBuild struct{ done atomic.Bool }

// pending notes the node's state, and reports whether it is a replica in its first build.
func (b *firstBuild) pending(role Role, building bool) bool {
	if role == RoleLoading || !building {
		b.done.Store(role != RoleLoading)
	}
	return role == RoleReplica && !b.done.Load()
}
