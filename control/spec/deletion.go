package spec

import (
	"strings"
	"time"
)

const (
	// TemporaryDays is for how many days a temporary snapshot outlives its cluster.
	TemporaryDays = 7
	// TemporaryRetention is TemporaryDays as a duration.
	TemporaryRetention = TemporaryDays * 24 * time.Hour
)

// Protected reports whether the cluster has deletion protection.
func (c *Cluster) Protected() bool { return c.DeletionProtection != nil && *c.DeletionProtection }

// FinalSnapshotName names a temporary snapshot. id makes it unique, and has up to 16 lowercase letters and digits.
func FinalSnapshotName(cluster, id string) string {
	suffix := "-final-" + id
	return strings.TrimSuffix(cluster[:min(len(cluster), maxName-len(suffix))], "-") + suffix
}
