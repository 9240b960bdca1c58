package dev

import (
	"github.com/redoubtdb/redoubt/internal/crypto/tlsfiles"
	"github.com/redoubtdb/redoubt/node"
)

// Settings are what a redis.conf gives each node of the first cluster. The names are those of
// node.Config, and zero values take its defaults.
type Settings struct {
	ACLFile, ACLPubSubDefault, ProtectedMode     string
	MaxMemory, MaxMemoryPolicy, MaxMemoryClients string
	Databases, MaxClients                        int
	ReplicaFreshReads                            bool
	Directives                                   *node.Directives
	// TLSFiles are served with Config.TLS; nil: certificates of dev's own are.
	TLSFiles *tlsfiles.Server
}

func (s Settings) apply(c *node.Config) {
	c.ACLFile, c.ACLPubSubDefault, c.ProtectedMode = s.ACLFile, s.ACLPubSubDefault, s.ProtectedMode
	c.MaxMemory, c.MaxMemoryPolicy, c.MaxMemoryClients = s.MaxMemory, s.MaxMemoryPolicy, s.MaxMemoryClients
	c.Databases, c.MaxClients, c.ReplicaFreshReads, c.Directives = s.Databases, s.MaxClients, s.ReplicaFreshReads, s.Directives
}
