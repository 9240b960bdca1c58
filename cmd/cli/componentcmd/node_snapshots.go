package componentcmd

import (
	"fmt"
	"os"
	"time"

	"github.com/redoubtdb/redoubt/cmd/cli/flags"
	"github.com/redoubtdb/redoubt/internal/config"
	"github.com/redoubtdb/redoubt/internal/text/bytesize"
	"github.com/redoubtdb/redoubt/node"
	"github.com/redoubtdb/redoubt/snapshot"
)

// SnapshotOptions holds the flags for automatic snapshots.
type SnapshotOptions struct {
	Percentage int64
	MinLog     bytesize.Size
	Age        time.Duration
	Segments   int
	ReplayTime time.Duration
	Keep       int
	Retention  snapshot.Retention

	ScrubInterval time.Duration
	ScrubRate     bytesize.Size
}

// Fields maps setting names to the fields that store them.
func (o *SnapshotOptions) Fields() config.Fields {
	return config.Fields{
		"auto-aof-rewrite-percentage": &o.Percentage, "auto-aof-rewrite-min-size": &o.MinLog, "snapshot-age": &o.Age,
		"snapshot-segments": &o.Segments, "snapshot-replay-time": &o.ReplayTime, "keep-snapshots": &o.Keep, flags.Retention: &o.Retention.For, flags.RetentionSize: &o.Retention.MaxBytes,
		"scrub-interval": &o.ScrubInterval, "scrub-rate": &o.ScrubRate,
	}
}

// Config returns a node's snapshot configuration, without the connection flags of the child process.
func (o *SnapshotOptions) Config() (node.SnapshotConfig, error) {
	program, err := os.Executable()
	if err != nil {
		return node.SnapshotConfig{}, fmt.Errorf("find this program: %w", err)
	}
	const self = "/proc/self/exe" // also when another version has taken the file's place
	if _, err := os.Stat(self); err == nil {
		program = self
	}
	return node.SnapshotConfig{
		Program: program, LogPercentage: o.Percentage, MinLog: int64(o.MinLog), Age: o.Age, Segments: o.Segments, ReplayTime: o.ReplayTime, Keep: o.Keep, Retention: o.Retention,
		ScrubInterval: o.ScrubInterval, ScrubRate: int64(o.ScrubRate),
	}, nil
}
