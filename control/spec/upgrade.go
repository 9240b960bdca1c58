package spec

import (
	"encoding/json"
	"fmt"
)

// Values of Cluster.UpgradePolicy.
const (
	UpgradeAutomatic = "automatic"
	UpgradePinned    = "pinned"
)

// UpgradeStatus is the state of a cluster's last change of engine.
type UpgradeStatus struct {
	// PreviousEngineVersion is the engine before the last upgrade, until a level that it cannot read is finalized.
	PreviousEngineVersion string `json:"previous_engine_version,omitempty"`
	// RollbackObstacle says why the cluster cannot return to that engine now.
	RollbackObstacle string `json:"rollback_obstacle,omitempty"`
	// RolledBackFrom is the engine that a rollback has left.
	RolledBackFrom string `json:"rolled_back_from,omitempty"`
	// FinalizedLevel is the highest format level that nodes have reported as finalized. It never falls.
	FinalizedLevel int `json:"finalized_level,omitempty"`
	// Waiting says what a higher format level waits for.
	Waiting string `json:"waiting,omitempty"`
}

// CheckEngine is CheckEngineFloor, except that it allows a rollback to the previous engine.
func (s *ClusterStatus) CheckEngine(next string) Problems {
	p := CheckEngineFloor(s.EngineVersion, next)
	switch u := s.Upgrade; {
	case len(p) == 0 || withV(next) != withV(u.PreviousEngineVersion):
		return p
	case next != u.PreviousEngineVersion:
		return Problems{{Path: "engine_version", Message: fmt.Sprintf("must be written as %s for a rollback, not as %s", u.PreviousEngineVersion, next)}}
	case u.RollbackObstacle != "":
		return Problems{{Path: "engine_version", Message: fmt.Sprintf("cannot be rolled back to %s: %s", next, u.RollbackObstacle)}}
	}
	return nil
}

// CheckFinalization refuses a finalization while a cluster's stored status has a node with a newer engine than it asks for.
func CheckFinalization(asked string, stored json.RawMessage) error {
	var status ClusterStatus
	_ = json.Unmarshal(stored, &status) // a new cluster has none
	for _, shard := range status.Shards {
		for _, n := range shard.Nodes {
			if len(CheckEngineFloor(n.Engine, asked)) > 0 {
				return Problems{{Path: "engine_version", Message: "the rollback to " + asked + " is unfinished: wait for it, or set the newer version again"}}
			}
		}
	}
	return nil
}
