package cli

import (
	"context"
	"errors"
	"time"

	"github.com/spf13/pflag"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/app/admin"
	"github.com/redoubtdb/redoubt/internal/storage/autosnap"
	"github.com/redoubtdb/redoubt/snapshot"
)

const (
	retentionFlag     = "log-retention"
	retentionSizeFlag = "log-retention-size"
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

// addRetention adds the flags for a retention, with what it is as their defaults.
func addRetention(set *pflag.FlagSet, r *snapshot.Retention) {
	set.Var((*retentionValue)(&r.For), retentionFlag, "window for point-in-time recovery, such as 90m, 24h or 7d; 0 keeps no log for it")
	set.Var((*byteSize)(&r.MaxBytes), retentionSizeFlag, "size limit for the retained log and snapshots, which shortens that window when reached; 0 means no limit")
}

// retention is what a clean-up keeps: what its command line says, else the most of what its other
// sources and the cluster do. A forgotten flag must not delete what the nodes were told to keep.
func (s *session) retention(ctx context.Context, given snapshot.Retention, nodes []etcdfence.NodeInfo) (snapshot.Retention, error) {
	r, known := admin.RetentionOf(nodes)
	if !known || s.sources.from[retentionSizeFlag] == fromFlag {
		r.MaxBytes = given.MaxBytes
	}
	switch from := s.sources.from[retentionFlag]; {
	case from == fromFlag:
		r.For = given.For
	case known || from != fromDefault:
		r.For = max(r.For, given.For)
	default:
		r.For = snapshot.DefaultRetention
		p, err := s.fence().Parameter(ctx, retentionFlag)
		if p.Value != "" {
			r.For, err = autosnap.ParseRetention(p.Value)
		}
		return r, errors.Join(err, p.Err)
	}
	return r, nil
}

func describeRetention(r snapshot.Retention) string {
	text := "--" + retentionFlag + " " + autosnap.FormatRetention(r.For)
	if r.For > 0 && r.MaxBytes > 0 {
		text += ", within " + humanSize(r.MaxBytes)
	}
	return text
}
