package controlstate

import (
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/internal/crypto/masterkey"
)

// relocate removes a saved state's dependence on the region that has saved it. Specs, assignments and wrapped private
// keys then name the given replicas of multi-Region keys. In a state from a mirror, plain mirrors end: their store is
// now the installation's own, or holds a history that the recovery does not continue.
func (s *state) relocate(master *masterkey.Keys, fromMirror bool) error {
	for name, value := range s.Keys.under(controlPrefix) {
		s.Keys[controlPrefix+name] = master.Localize(value)
	}
	if !fromMirror {
		return nil
	}
	clusters, err := clustersIn(s.Keys)
	for _, c := range clusters {
		if r := c.status.Region; c.Spec.Mirrored() && !c.Spec.Standby && (r == nil || r.Generation == 0) {
			if c.Spec.MirrorStore = spec.NoMirror; c.Deleting != nil {
				c.status.DataOrigin = spec.DataFound // a deletion keeps the mirrored objects
				c.Status = []byte(encode(c.status))
			}
			s.Keys[clustersPrefix+c.Spec.Name] = store.PutCluster(c.Resource).ValueBytes()
		}
	}
	return err
}
