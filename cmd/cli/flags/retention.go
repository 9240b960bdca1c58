package flags

import (
	"time"

	"github.com/spf13/pflag"

	"github.com/redoubtdb/redoubt/internal/config/autosnap"
	"github.com/redoubtdb/redoubt/internal/text/bytesize"
	"github.com/redoubtdb/redoubt/snapshot"
)

// Names of the retention flags.
const (
	Retention     = "log-retention"
	RetentionSize = "log-retention-size"
)

// retentionValue is a duration that may be given in days.
type retentionValue time.Duration

func (v *retentionValue) String() string { return autosnap.FormatRetention(time.Duration(*v)) }

// Type implements pflag.Value.
func (*retentionValue) Type() string { return "duration" }

// Set implements pflag.Value.
func (v *retentionValue) Set(text string) error {
	d, err := autosnap.ParseRetention(text)
	*v = retentionValue(d)
	return err
}

// Days returns the value of a flag for a duration that may be given in days.
func Days(d *time.Duration) pflag.Value { return (*retentionValue)(d) }

// AddRetention adds the retention flags, with the current values of r as defaults.
func AddRetention(set *pflag.FlagSet, r *snapshot.Retention) {
	set.Var((*retentionValue)(&r.For), Retention, "window for point-in-time recovery, such as 90m, 24h or 7d; 0 keeps no log for it")
	set.Var((*bytesize.Size)(&r.MaxBytes), RetentionSize, "size limit for the retained log and snapshots, which shortens that window when reached; 0 means no limit")
}
