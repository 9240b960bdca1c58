package auditlog

import (
	"context"
	"errors"
	"log/slog"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/redoubtdb/redoubt/cmd/cli/connect"
	"github.com/redoubtdb/redoubt/cmd/cli/flags"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	"github.com/redoubtdb/redoubt/internal/config"
	"github.com/redoubtdb/redoubt/internal/telemetry/audit"
	"github.com/redoubtdb/redoubt/internal/telemetry/audit/bucket"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/s3segments/bucketkeys"
	"github.com/redoubtdb/redoubt/s3segments/storeurl"
)

// Values of --audit-log that are no files.
const (
	Stderr = "stderr"
	Off    = "off"
)

// maxLockDays is the longest that S3 locks an object.
const maxLockDays = 36500

// Options holds the flags that select where audit events are written.
type Options struct {
	File     string
	Store    string
	LockDays int
}

// Fields maps setting names to the fields that store them.
func (o *Options) Fields() config.Fields {
	return config.Fields{"audit-log": &o.File, "audit-store": &o.Store, "audit-lock-days": &o.LockDays}
}

// AddFlags adds the audit flags of a server.
func (o *Options) AddFlags(set *pflag.FlagSet) {
	flags.AddSettings(set, o.Fields(), "audit-log", "audit-store", "audit-lock-days")
}

// Check validates the flags without opening anything.
func (o *Options) Check(cmd *cobra.Command) error {
	switch {
	case o.Store != "" && storeurl.ServiceOf(o.Store) == "":
		return usage.Errorf(cmd, "--audit-store must have the form %s, not %q", storeurl.Forms, o.Store)
	case o.LockDays < 0 || o.LockDays > maxLockDays:
		return usage.Errorf(cmd, "--audit-lock-days must be between 0 and %d, not %d", maxLockDays, o.LockDays)
	case o.LockDays > 0 && o.Store == "":
		return usage.Errorf(cmd, "--audit-lock-days needs --audit-store")
	}
	return nil
}

// ChildFlags returns the flags that make a child process write to the same destinations. It omits unset flags, which
// an older program does not know.
func (o *Options) ChildFlags() []string {
	var flags []string
	if o.File != Stderr && o.File != "" {
		flags = append(flags, "--audit-log", o.File)
	}
	if o.Store != "" {
		flags = append(flags, "--audit-store", o.Store)
	}
	if o.LockDays != 0 {
		flags = append(flags, "--audit-lock-days", strconv.Itoa(o.LockDays))
	}
	return flags
}

// Open starts the audit log of a process, such as "node shop-0001-001", which the caller
// closes. conn says how object storage is reached, and names the cluster if there is one.
// registry may be nil.
func (o *Options) Open(cmd *cobra.Command, conn *connect.Options, source string, log *slog.Logger, registry prometheus.Registerer) (*audit.Log, error) {
	if err := o.Check(cmd); err != nil {
		return nil, err
	}
	var to []audit.Destination
	switch o.File {
	case Off, "":
	case Stderr:
		to = append(to, audit.Stream(Stderr, cmd.ErrOrStderr()))
	default:
		d, err := audit.File(o.File)
		if err != nil {
			return nil, usage.Errorf(cmd, "--audit-log: %w", err)
		}
		to = append(to, d)
	}
	if o.Store != "" {
		d, err := o.bucket(cmd.Context(), *conn, source)
		if err != nil {
			return nil, usage.Errorf(cmd, "--audit-store: %w", err)
		}
		to = append(to, d)
	}
	l := audit.New(audit.Options{Source: source, Cluster: conn.Cluster, Logger: log}, to...)
	if registry != nil {
		registry.MustRegister(prometheus.NewCounterFunc(prometheus.CounterOpts{
			Name: "redoubt_audit_dropped_total", Help: "Audit events that could not be delivered to a destination.",
		}, func() float64 { return float64(l.Dropped()) }))
	}
	return l, nil
}

// bucket returns a destination under the prefix of conn's cluster, or else under a prefix that no cluster can have.
func (o *Options) bucket(ctx context.Context, conn connect.Options, source string) (audit.Destination, error) {
	s, err := o.openStore(ctx, conn)
	if err != nil {
		return audit.Destination{}, err
	}
	return bucket.Destination(s.URL(""), source, time.Duration(o.LockDays)*24*time.Hour, func(ctx context.Context, key string, body []byte, until time.Time) error {
		defer s.Close() // the next object is seconds away, or hours
		// The key contains the content's hash, so an object that exists is this one.
		if err := s.Put(ctx, key, body, s3segments.PutOptions{IfNoneMatch: true, NoReadBack: true, LockUntil: until}); !errors.Is(err, s3segments.ErrExists) {
			return err
		}
		return nil
	}), nil
}

func (o *Options) openStore(ctx context.Context, conn connect.Options) (*s3segments.Store, error) {
	// As that bucket encrypts: the record must outlive the key of a cluster.
	conn = conn.At(o.Store)
	conn.Encryption, conn.KMSKey = "", ""
	if conn.Cluster == "" {
		conn.Cluster = bucketkeys.ControlFolder
	}
	return conn.OpenStore(ctx, nil, nil)
}
