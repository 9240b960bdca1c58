package spec

import (
	"time"

	"github.com/redoubtdb/redoubt/internal/text/moment"
)

// LogRetention is the parameter that says how far back a cluster can be restored at least.
const LogRetention = "log-retention"

// RestoreTime is the time that RestoreAt means for who asks at now. One without a zone is in UTC.
func (c *Cluster) RestoreTime(now time.Time) (time.Time, error) {
	if c.RestoreAt == "" {
		return now, nil
	}
	return moment.Parse(c.RestoreAt, now.UTC())
}

// RestoreIsRelative reports whether the moment to restore depends on when it is asked for.
func (c *Cluster) RestoreIsRelative() bool {
	return c.RestoreFrom != "" && c.RestoreAtSeq == 0 && (c.RestoreAt == "" || moment.IsRelative(c.RestoreAt))
}

// FixRestore writes RestoreAt as a time in UTC, so that a restore which begins later or is tried
// again has the same data. What is wrong stays for Validate to find.
func (c *Cluster) FixRestore(now time.Time) {
	if at, err := c.RestoreTime(now); err == nil && c.RestoreFrom != "" && c.RestoreAtSeq == 0 && !c.Drill {
		c.RestoreAt = at.UTC().Format(time.RFC3339Nano)
	}
}

// KeepRestore gives c the past that was began with.
func (c *Cluster) KeepRestore(was *Cluster) {
	c.RestoreFrom, c.RestoreAt, c.RestoreAtSeq = was.RestoreFrom, was.RestoreAt, was.RestoreAtSeq
	c.Drill = was.Drill
}

// ValidateSource is the part of Validate about what a cluster begins with.
func (c *Cluster) ValidateSource() Problems {
	var p Problems
	c.validateSource(&p)
	return p
}

func (c *Cluster) validateRestore(p *Problems) {
	switch {
	case c.RestoreFrom == "" && (c.RestoreAt != "" || c.RestoreAtSeq != 0):
		p.add("restore_from", "is required with restore_at or restore_at_seq: the cluster to restore from")
	case c.RestoreFrom == "":
	case c.RestoreFrom == c.Name:
		p.add("restore_from", "a restore creates a new cluster: give it a different name")
	case c.SnapshotName != "" || len(c.SnapshotURIs) > 0:
		p.add("restore_from", "restore either from another cluster or from a snapshot, not both")
	default:
		p.check("restore_from", CheckName(c.RestoreFrom))
	}
	_, err := c.RestoreTime(time.Unix(0, 0))
	p.check("restore_at", err)
	if c.RestoreAtSeq < 0 {
		p.add("restore_at_seq", "must be the sequence number of a log entry, not %d", c.RestoreAtSeq)
	} else if c.RestoreAtSeq > 0 && c.RestoreAt != "" {
		p.add("restore_at_seq", "specify either a time or a sequence number, not both")
	}
}
