// Package risk says how a new value of a node's setting can make requests fail, whichever command sets it.
package risk

import (
	"cmp"
	"fmt"

	"github.com/redoubtdb/redoubt/internal/config"
	"github.com/redoubtdb/redoubt/internal/text/bytesize"
)

// largeHead is a quarter of a server's default etcd quota.
const largeHead = 2 << 30

// Of returns the risk of a change between two valid values, or "". An empty value is the default.
func Of(name, from, to string) string {
	s := config.Lookup(name)
	if s == nil {
		return ""
	}
	was, _ := s.Kind.Parse(cmp.Or(from, s.Default)) // zero if the default depends on the machine
	is, _ := s.Kind.Parse(cmp.Or(to, s.Default))
	switch {
	case was == is:
	case name == "maxclients" && is.Int < was.Int:
		return fmt.Sprintf("A node with %d connections refuses further ones.", is.Int)
	case name == "maxmemory-clients" && is.Int > 0 && (was.Int <= 0 || is.Int < was.Int):
		return fmt.Sprintf("Clients wait once all their buffers together exceed %s. Larger requests fail, and stalled clients are closed.", bytesize.Size(is.Int).Human())
	case name == "maxmemory-clients" && is.Int < 0 && (was.Int >= 0 || is.Int > was.Int): // a percentage is negative
		return fmt.Sprintf("Clients wait once all their buffers together exceed %s of maxmemory. Larger requests fail, and stalled clients are closed.", is.Text)
	case (name == "proto-max-bulk-len" || name == "client-query-buffer-limit") && is.Int < was.Int:
		return fmt.Sprintf("A request that exceeds the %s of %s fails.", name, bytesize.Size(is.Int).Human())
	case name == "head-limit" && is.Int > max(was.Int, largeHead):
		return fmt.Sprintf("While the bucket is unavailable, each shard may keep up to %s in etcd. If etcd reaches its quota, all clusters reject writes.", bytesize.Size(is.Int).Human())
	case name == "resume-connections" && is.Text == "no":
		return "Connections no longer survive a crash of the primary."
	case name == "sidecar-relays" && is.Text == "no":
		return "Applications can no longer connect through a sidecar relay."
	}
	return ""
}
