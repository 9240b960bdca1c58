package controlstate

import (
	"time"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/internal/crypto/masterkey"
	"github.com/redoubtdb/redoubt/s3segments"
)

// relocate removes a saved state's dependence on the region that has saved it. Specs, assignments and wrapped private
// keys then name the given replicas of multi-Region keys. In a state from a mirror, plain mirrors end: their store is
// now the installation's own, or holds a history that the recovery does not continue. A cluster that has been paired,
// and is not among the mirrors, keeps its store, where it may have a standby. Clusters without a mirror get no nodes.
func (s *state) relocate(master *masterkey.Keys, fromMirror bool, mirrors map[string]*s3segments.Store) error {
	for name, value := range s.Keys.under(controlPrefix) {
		s.Keys[controlPrefix+name] = master.Localize(value)
	}
	if !fromMirror {
		return nil
	}
	clusters, err := clustersIn(s.Keys)
	if err != nil {
		return err
	}
	nodes, err := nodesIn(s.Keys)
	unmirrored := map[string]bool{}
	for _, c := range clusters {
		r := c.status.Region
		neverPaired := !c.Spec.Standby && (r == nil || r.Generation == 0)
		if c.Spec.Mirrored() && (neverPaired || mirrors[c.Spec.Name] != nil) {
			c.Spec.MirrorStore = spec.NoMirror
		}
		if c.Deleting != nil {
			c.status.DataOrigin = spec.DataFound // the deletion was not meant for the objects in this bucket
			c.Status = []byte(encode(c.status))
		} else if mirrors[c.Spec.Name] == nil && c.status.ObservedVersion > 0 {
			unmirrored[c.Spec.Name], c.status.RestorableFrom = true, time.Time{}
			if c.status.DataOrigin != spec.DataFound { // which protects data from a deletion
				c.status.DataOrigin = spec.DataUnmirrored
			}
			c.Status = []byte(encode(c.status))
		}
		s.Keys[clustersPrefix+c.Spec.Name] = store.PutCluster(c.Resource).ValueBytes()
	}
	// A new host with a lost one's name would start these nodes. They would find their shard neither in etcd nor in
	// the bucket, create it empty, and accept writes, even those of a standby.
	for _, n := range nodes {
		if unmirrored[n.Cluster] {
			delete(s.Keys, n.key)
		}
	}
	return err
}
