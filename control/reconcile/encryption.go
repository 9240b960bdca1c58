package reconcile

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"
)

// removalTimeout bounds the recording of the removed nodes, which must not hold up a failover in the same pass.
const removalTimeout = 2 * time.Second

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

// awaitEncryption keeps a change open until the primary of each shard encrypts its log. Having the key is not enough:
// a primary begins only when every node that may return, and the standby region, can read the result.
func (d *decider) awaitEncryption(shards []int) {
	if r := d.in.Region; r.Following || r.Changing { // a standby's leader writes no entries
		return
	}
	for _, shard := range shards {
		leader := d.in.Shards[shard].Leader
		if leader == nil {
			continue
		}
		primary := d.nodes[leader.NodeID]
		if primary == nil || primary.Encryption.MasterKey == "" || primary.Encryption.Writes > 0 {
			continue
		}
		if primary.Role == rolePrimary {
			d.clearText = true
		}
		if !d.steady[shard] { // other changes are pending
			continue
		}
		d.pend("waiting until shard %d encrypts its log", shard)
		// Policy.StallGrace ends the wait. By default it outlasts the time for which an offline node counts.
		if why := primary.Encryption.Waits; why != "" {
			d.stall("shard %d still logs writes in clear text: %s", shard, why)
		}
	}
}

// recordRemovals tells the primaries which nodes a decision has removed. A failure is not retried, because a primary
// stops waiting for an offline node by itself, and awaitEncryption reports the delay.
func (d *Driver) recordRemovals(ctx context.Context, made Decision) {
	ctx, cancel := context.WithTimeout(ctx, removalTimeout)
	defer cancel()
	for _, a := range made.Removed {
		if !slices.Contains(made.Actions, Action(Unassign{Host: a.Host, Node: a.Node})) { // issueAll has postponed it
			continue
		}
		err := d.cfg.Shards.RecordRemoval(ctx, a.Cluster, a.Shard, a.Node)
		if err != nil {
			d.log.Warn("cannot record a node's removal, so a new data key may wait for it", "cluster", a.Cluster, "node", a.Node, "err", err)
		}
	}
}

func (d *Driver) snapshotter(e Encryption) Snapshotter {
	if s, ok := d.cfg.Snapshotter.(EncryptingSnapshotter); ok {
		return s.Encrypted(e)
	}
	return d.cfg.Snapshotter
}
