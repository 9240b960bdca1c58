package endpoint

import (
	"math"
	"syscall"

	"github.com/redoubtdb/redoubt/relay"
)

// DefaultMaxClients bounds the clients of a port that no node has admitted yet, unless Config.MaxClients is set.
const DefaultMaxClients = 10000

// limited returns cfg with the limits for a Config.MaxClients.
func limited(cfg relay.Config, maxClients int) relay.Config {
	var files syscall.Rlimit
	_ = syscall.Getrlimit(syscall.RLIMIT_NOFILE, &files) // 0 gives the lowest limit
	most, pending := limits(maxClients, files.Cur)
	cfg.Most, cfg.MostPending = func() int { return most }, pending
	return cfg
}

// limits returns how many clients a port takes, and how many of those a node need not have admitted. By default the
// nodes' maxclients decides, but a quarter of the open files stay free for other ports, links and etcd.
func limits(maxClients int, openFiles uint64) (most, pending int) {
	if maxClients > 0 {
		return maxClients, maxClients
	}
	return max(DefaultMaxClients, int(min(openFiles/4*3, math.MaxInt32))), DefaultMaxClients
}
