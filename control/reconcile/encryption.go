package reconcile

import (
	"maps"
	"slices"
	"strings"
)

// Flags of nodes, which reach them as parameters do: by agents of any version.
const (
	keysFlag          = "encryption-key"
	sealSnapshotsFlag = "encrypt-snapshots"
)

// Encryption is how a cluster's data is encrypted.
type Encryption struct {
	Keys      []string // as --encryption-key takes them, the present one first; none: it is not
	Snapshots bool     // they are sealed too
	// SnapshotIfLog seals a snapshot without Snapshots too, unless a shard has not begun to encrypt its log.
	SnapshotIfLog bool
	// Source are the keys of the sealed snapshot that the cluster begins with.
	Source []string
}

// EncryptingSnapshotter is a Snapshotter that can work on encrypted clusters.
type EncryptingSnapshotter interface {
	// Encrypted is the Snapshotter for one of them.
	Encrypted(Encryption) Snapshotter
}

// encryption of a cluster; nil has none. Earlier keys stay, for what was written under them.
func (c *Cluster) encryption() Encryption {
	if c == nil {
		return Encryption{}
	}
	e := Encryption{Keys: slices.Clone(c.Status.EncryptionKeys), Snapshots: c.Spec.EncryptSnapshots}
	if key := c.Spec.EncryptionKey(); key != "" {
		e.Keys = append([]string{key}, slices.DeleteFunc(e.Keys, func(k string) bool { return k == key })...)
	}
	return e
}

// encrypt adds the cluster's keys to what nodes are started with. The status, which is written first,
// has a key before any node does.
func (d *decider) encrypt() {
	e := d.in.Cluster.encryption()
	if d.status.EncryptionKeys = e.Keys; len(e.Keys) == 0 {
		return
	}
	all := map[string]string{keysFlag: strings.Join(e.Keys, ",")}
	if e.Snapshots {
		all[sealSnapshotsFlag] = "true"
	}
	maps.Copy(all, d.in.AtStart)
	d.in.AtStart = all
}

func (d *Driver) snapshotter(e Encryption) Snapshotter {
	if s, ok := d.cfg.Snapshotter.(EncryptingSnapshotter); ok {
		return s.Encrypted(e)
	}
	return d.cfg.Snapshotter
}
