package cli

import (
	"context"
	"errors"
	"log/slog"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/redoubtdb/redoubt/internal/telemetry/audit"
	"github.com/redoubtdb/redoubt/internal/telemetry/audit/bucket"
	"github.com/redoubtdb/redoubt/s3segments"
)

// Values of --audit-log that are no files.
const (
	auditStderr = "stderr"
	auditOff    = "off"
)

// maxLockDays is the longest that S3 locks an object.
const maxLockDays = 36500

// auditOptions are the flags that say where audit events go.
type auditOptions struct {
	file     string
	store    string
	lockDays int
}

func (o *auditOptions) addFlags(set *pflag.FlagSet) {
	addSettingFlags(set, o.fields(), "audit-log", "audit-store", "audit-lock-days")
}

// check reports what is wrong without opening anything.
func (o *auditOptions) check(cmd *cobra.Command) error {
	switch {
	case o.store != "" && !strings.HasPrefix(o.store, "s3://"):
		return usagef(cmd, "--audit-store must have the form s3://bucket/prefix, not %q", o.store)
	case o.lockDays < 0 || o.lockDays > maxLockDays:
		return usagef(cmd, "--audit-lock-days must be between 0 and %d, not %d", maxLockDays, o.lockDays)
	case o.lockDays > 0 && o.store == "":
		return usagef(cmd, "--audit-lock-days needs --audit-store")
	}
	return nil
}

// childFlags have a child process write to the same places. They are none unless some were
// given, since an older program does not know them.
func (o *auditOptions) childFlags() []string {
	var flags []string
	if o.file != auditStderr && o.file != "" {
		flags = append(flags, "--audit-log", o.file)
	}
	if o.store != "" {
		flags = append(flags, "--audit-store", o.store)
	}
	if o.lockDays != 0 {
		flags = append(flags, "--audit-lock-days", strconv.Itoa(o.lockDays))
	}
	return flags
}

// open starts the audit log of a process, such as "node shop-0001-001", which the caller
// closes. conn says how object storage is reached, and names the cluster if there is one.
// registry may be nil.
func (o *auditOptions) open(cmd *cobra.Command, conn *connection, source string, log *slog.Logger, registry prometheus.Registerer) (*audit.Log, error) {
	if err := o.check(cmd); err != nil {
		return nil, err
	}
	var to []audit.Destination
	switch o.file {
	case auditOff, "":
	case auditStderr:
		to = append(to, audit.Stream(auditStderr, cmd.ErrOrStderr()))
	default:
		d, err := audit.File(o.file)
		if err != nil {
			return nil, usagef(cmd, "--audit-log: %w", err)
		}
		to = append(to, d)
	}
	if o.store != "" {
		d, err := o.bucket(cmd.Context(), *conn, source)
		if err != nil {
			return nil, usagef(cmd, "--audit-store: %w", err)
		}
		to = append(to, d)
	}
	l := audit.New(audit.Options{Source: source, Cluster: conn.cluster, Logger: log}, to...)
	if registry != nil {
		registry.MustRegister(prometheus.NewCounterFunc(prometheus.CounterOpts{
			Name: "redoubt_audit_dropped_total", Help: "Audit events that could not be delivered to a destination.",
		}, func() float64 { return float64(l.Dropped()) }))
	}
	return l, nil
}

// bucket writes below the folder of conn's cluster, or below one that no cluster can have.
func (o *auditOptions) bucket(ctx context.Context, conn connection, source string) (audit.Destination, error) {
	// As that bucket encrypts: the record must outlive the key of a cluster.
	conn.store, conn.encryption, conn.kmsKey = o.store, "", ""
	if conn.cluster == "" {
		conn.cluster = "_control"
	}
	s, err := conn.openStore(ctx, nil, nil)
	if err != nil {
		return audit.Destination{}, err
	}
	return bucket.Destination(s.URL(""), source, time.Duration(o.lockDays)*24*time.Hour, func(ctx context.Context, key string, body []byte, until time.Time) error {
		defer s.Close() // the next object is seconds away, or hours
		// The key contains the content's hash, so an object that exists is this one.
		if err := s.Put(ctx, key, body, s3segments.PutOptions{IfNoneMatch: true, NoReadBack: true, LockUntil: until}); !errors.Is(err, s3segments.ErrExists) {
			return err
		}
		return nil
	}), nil
}
