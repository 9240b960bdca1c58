package spec

import "github.com/redoubtdb/redoubt/internal/text/bytesize"

// Values of Cluster.DefaultsVersion. A released default never changes: a correction is a new version.
const (
	// DefaultsV1 is that of a cluster without a version.
	DefaultsV1 = 1
	// DefaultsV2 encrypts a new cluster's snapshots if it has a key, keeps a standalone cluster's primary near etcd's
	// leader, and leaves room for the program in MaxMemory.
	DefaultsV2 = 2

	NewestDefaults = DefaultsV2
)

// The fields that Cluster.Inherit may list.
const (
	FieldDefaultsVersion  = "defaults_version"
	FieldEncryptSnapshots = "encrypt_snapshots"
	// A standby inherits these only if its request lists them.
	FieldNodeMemory  = "node_memory"
	FieldClusterMode = "cluster_mode"
	FieldTLSEnabled  = "tls_enabled"
	// FieldEndpointPorts and FieldTLSEnabled leave the list once they are inherited. The nodes wait for that.
	FieldEndpointPorts = "endpoint_ports"
)

const (
	// programMemory is what a node needs for the program and its log buffers.
	programMemory = 100 << 20
	dataPercent   = 70
)

// MaxMemory is the maxmemory of a node with that much memory. A small node sets aside only half of it for the program,
// so that every valid size has room for data.
func MaxMemory(defaultsVersion int, memory bytesize.Size) bytesize.Size {
	if defaultsVersion >= DefaultsV2 {
		memory -= min(programMemory, memory/2)
	}
	return memory / 100 * dataPercent
}

// Heritage is what a restored cluster or a standby takes from its source. Its JSON form is stored in mirrors.
type Heritage struct {
	DefaultsVersion  int  `json:"defaults_version,omitempty"`
	EncryptSnapshots bool `json:"encrypt_snapshots,omitempty"`
}

// Heritage is what copies of the cluster take from it.
func (c *Cluster) Heritage() Heritage { return Heritage{c.DefaultsVersion, c.EncryptSnapshots} }

// Take sets the named fields from h. It never turns encryption off, and turns it on only if the cluster has a key.
func (c *Cluster) Take(h Heritage, fields []string) {
	for _, field := range fields {
		switch {
		case field == FieldDefaultsVersion && c.DefaultsVersion == 0:
			c.DefaultsVersion = h.DefaultsVersion
		case field == FieldEncryptSnapshots && h.EncryptSnapshots && c.KMSKeyARN != "":
			c.EncryptSnapshots = true
		}
	}
}

func (c *Cluster) validateDefaults(p *Problems) {
	if c.DefaultsVersion < 0 || c.DefaultsVersion > NewestDefaults {
		p.add(FieldDefaultsVersion, "must be between %d and %d, not %d", DefaultsV1, NewestDefaults, c.DefaultsVersion)
	}
}
