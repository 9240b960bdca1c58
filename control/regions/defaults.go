package regions

import (
	"slices"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/internal/text/bytesize"
	"github.com/redoubtdb/redoubt/region/pairing/fitness"
)

// sourceDefaults is what a source's catalog offers to a new standby. Older versions read and write only the Heritage.
type sourceDefaults struct {
	spec.Heritage
	NodeMemory  bytesize.Size     `json:"node_memory,omitempty"`
	ClusterMode string            `json:"cluster_mode,omitempty"`
	Endpoint    *fitness.Endpoint `json:"endpoint,omitempty"`
}

// applyTo sets the fields that a standby inherits. It never lowers the memory, or disables cluster mode.
func (b sourceDefaults) applyTo(c *spec.Cluster) {
	c.Take(b.Heritage, c.Inherit)
	if slices.Contains(c.Inherit, spec.FieldNodeMemory) {
		c.NodeMemory = max(c.NodeMemory, b.NodeMemory)
	}
	if slices.Contains(c.Inherit, spec.FieldClusterMode) && b.ClusterMode == spec.ModeEnabled {
		c.ClusterMode = spec.ModeEnabled
	}
}
