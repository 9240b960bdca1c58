package admin

import (
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/node/engine"
)

// RedirectAddress is the primary's address for -REDIRECT: master_host and master_port of INFO. As in
// Valkey, an IPv6 address has no brackets.
func RedirectAddress(p engine.Peer, l *etcdfence.Leader) string {
	host, port := reached(p, l.Address, l.TLSAddress)
	return host + ":" + port
}
