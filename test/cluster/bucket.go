package cluster

import (
	"github.com/redoubtdb/redoubt/s3segments/storeurl"
	"github.com/redoubtdb/redoubt/test/buckets"
)

// StartBucket starts an exposed object store, and also returns its address.
func (n *Network) StartBucket(service storeurl.Service) (b *buckets.Bucket, address string) {
	n.t.Helper()
	b = buckets.Start(n.t, service, func(local string) string {
		exposed := n.Expose(local)
		address = exposed.IP.String()
		return exposed.String()
	})
	return b, address
}

// InitArgsOn is InitArgs for any kind of object store.
func (m *Machine) InitArgsOn(b *buckets.Bucket, more ...string) []string {
	m.AddEnv(b.Env()...)
	return append([]string{"--init", "--store", b.URL(machinePrefix), "--store-endpoint", b.Endpoint, "--store-path-style"}, more...)
}

// AddEnv adds NAME=VALUE to the environment of the machine's commands.
func (m *Machine) AddEnv(pairs ...string) { m.env = append(m.env, pairs...) }
