package target

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/cmd/cli/connect"
	"github.com/redoubtdb/redoubt/cmd/cli/flags"
	"github.com/redoubtdb/redoubt/control/reconcile"
	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/dev"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/buildinfo"
	"github.com/redoubtdb/redoubt/jobs/admin"
	"github.com/redoubtdb/redoubt/jobs/recovery"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
	"github.com/redoubtdb/redoubt/snapshot/keyring"
)

// Session is an open target.
type Session struct {
	*Target
	Etcd  *clientv3.Client  // nil when the command does without
	Store *s3segments.Store // nil when the command does without
	Keys  *keyring.Keys     // nil without store
}

// open connects and makes sure that etcd answers.
func (t *Target) open(ctx context.Context) (*Session, error) {
	s := &Session{Target: t}
	var err error
	if err := s.fenceDeletions(os.Getenv(reconcile.FenceEnv)); err != nil {
		return nil, err
	}
	if !t.NoStore {
		if s.Store, err = t.Conn.OpenStore(ctx, t.Log, nil); err != nil {
			return nil, err
		}
		s.Keys = keyring.New(t.Master, s.Store, t.Conn.Cluster)
	}
	if t.NoEtcd || t.EtcdOptional && len(t.Conn.Etcd) == 0 {
		return s, nil
	}
	dialed := time.Now()
	if s.Etcd, err = t.Conn.DialEtcd(ctx); err != nil {
		return nil, err
	}
	// No member has completed a handshake. If the server knows why, there is no need to wait again.
	if t.OnServer && time.Since(dialed) >= connect.ReachTimeout {
		if outage := connect.ServerOutage(ctx); outage != nil {
			return nil, errors.Join(outage, s.Close())
		}
	}
	rctx, cancel := context.WithTimeoutCause(ctx, connect.ReachTimeout, fmt.Errorf("no answer within %v", connect.ReachTimeout))
	defer cancel()
	if _, err := s.On(0).Fence().State(rctx); err != nil {
		return nil, errors.Join(t.explainSilentEtcd(ctx, err), s.Close())
	}
	if t.Shard != 0 && !t.ReportsEtcdOutage {
		if _, err := s.Fence().State(rctx); err != nil {
			return nil, errors.Join(fmt.Errorf("the etcd of shard %d, which `redoubt status` names: %w", t.Shard, err), s.Close())
		}
	}
	if s.Store != nil {
		s.Keys = keyring.New(s.MasterOf(ctx, t.Conn.Cluster), s.Store, t.Conn.Cluster)
	}
	return s, nil
}

// explainSilentEtcd adds the cause, or else advice, to the error of the first request to etcd.
func (t *Target) explainSilentEtcd(ctx context.Context, err error) error {
	const ifLost = "If etcd has lost its data, leave the nodes running and run `redoubt recover --all`"
	if t.OnServer {
		if outage := connect.ServerOutage(ctx); outage != nil {
			return outage
		}
	}
	hint := t.Conn.PlaintextHint(ctx)
	switch {
	case hint != "" || t.DevPID != 0:
	case t.OnServer:
		hint = ".\nThis server may reach no quorum of etcd. `redoubt status` without --cluster shows why.\n" + ifLost
	case t.ReportsEtcdOutage:
		hint = ".\n" + ifLost
	}
	return fmt.Errorf("etcd at %s: %w%s", strings.Join(t.Conn.EtcdURLs(), ", "), err, hint)
}

// History opens the cluster's logs and snapshots for reading.
func (s *Session) History() *clusterlog.Cluster {
	return clusterlog.Open(s.Etcd, s.Store, s.Keys, s.Conn.Cluster, s.Log)
}

// Cluster opens the cluster for operator tasks.
func (s *Session) Cluster() admin.Cluster { return admin.Open(s.History()) }

// AdminShard is the shard that the command works on.
func (s *Session) AdminShard() admin.Shard { return s.Cluster().Shard(s.Shard) }

// Fence is the shard in etcd.
func (s *Session) Fence() *etcdfence.Shard { return s.AdminShard().Fence }

// Segments is the shard in object storage.
func (s *Session) Segments() *s3segments.Shard { return s.AdminShard().Log.Segments }

// State reads the shard from etcd, and fails if it does not exist.
func (s *Session) State(ctx context.Context) (etcdfence.State, error) {
	return s.AdminShard().State(ctx)
}

// On is the session for another shard.
func (s *Session) On(shard int) *Session {
	t := *s.Target
	t.Shard = shard
	return &Session{Target: &t, Etcd: s.Etcd, Store: s.Store, Keys: s.Keys}
}

// Repo is the cluster's snapshots. Publishing is fenced like deleting, since the next control plane removes the files
// of a deposed one's child.
func (s *Session) Repo() *snapshot.Repo { return s.RepoIf(s.Conn.BeforeDelete) }

// RepoIf is like Repo, but calls may to decide whether a snapshot can be published.
func (s *Session) RepoIf(may func(context.Context) error) *snapshot.Repo {
	return snapshot.Open(s.Store, s.Conn.Cluster, s.RepoOptions(may))
}

// RepoOptions returns the options with which RepoIf opens the repository.
func (s *Session) RepoOptions(may func(context.Context) error) snapshot.Options {
	return snapshot.Options{Version: buildinfo.Version(), MayPublish: may, Logger: s.Log, Keys: s.Keys, Encrypt: s.Encryption.Snapshots}
}

// AdoptNodeEncryption makes the session's snapshots encrypted if those of the shard's nodes are: a forgotten flag must
// not put the data into a bucket that is not trusted. Without a node or a spec to follow, a master key implies encryption.
func (s *Session) AdoptNodeEncryption(ctx context.Context) error {
	from := s.Sources.From["encrypt-snapshots"]
	if from == flags.FromFlag {
		return nil
	}
	nodes, err := s.Fence().Nodes(ctx)
	if slices.ContainsFunc(nodes, func(n etcdfence.NodeInfo) bool { return n.Shard == s.Shard && n.Encryption.Snapshots }) {
		s.Encryption.Snapshots = true
	}
	if err != nil || s.Encryption.Snapshots {
		return err
	}
	// The nodes may all be down.
	switch c, err := store.ReadCluster(ctx, s.Etcd, s.Conn.Cluster); {
	case err == nil:
		s.Encryption.Snapshots = c.Spec.EncryptSnapshots
	case !errors.Is(err, store.ErrNotFound) && !errors.Is(err, rpctypes.ErrPermissionDenied):
		return err
	case from == flags.FromDefault && !slices.ContainsFunc(nodes, func(n etcdfence.NodeInfo) bool { return n.Shard == s.Shard }):
		s.Encryption.Snapshots = s.Master != nil
	}
	return nil
}

// Recovery returns the cluster for an import or a recovery.
func (s *Session) Recovery() recovery.Cluster {
	return recovery.Cluster{Cluster: s.History(), Repo: s.Repo()}
}

// WhileRunning ends with ctx, and when the dev that is worked on has stopped: its
// etcd will not come back at the same address.
func (s *Session) WhileRunning(ctx context.Context) (context.Context, context.CancelFunc) {
	if s.DevPID == 0 {
		return context.WithCancel(ctx)
	}
	return dev.WhileRunning(ctx, s.Dir, s.DevPID)
}

// Close closes the etcd client, if there is one.
func (s *Session) Close() error {
	if s.Etcd == nil {
		return nil
	}
	return connect.CloseEtcd(s.Etcd)
}

// Run is the RunE of a command that works on an open target.
func Run(t *Target, run func(*cobra.Command, *Session, []string) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) (err error) {
		if t.API != nil {
			return t.runWithAPI(cmd, args, run)
		}
		s, err := t.open(cmd.Context())
		if why := err; why != nil && t.EtcdOptional && cmd.Context().Err() == nil {
			t.NoEtcd = true
			if s, err = t.open(cmd.Context()); err == nil {
				fmt.Fprintf(cmd.ErrOrStderr(), "Note: continuing without etcd (%v).\n", why)
			}
		}
		if err != nil {
			return err
		}
		defer func() { err = errors.Join(err, s.Close()) }()
		err = t.Audit.RunDirect(cmd, &t.Conn, func() error { return s.dispatch(cmd, args, run) })
		if t.keyAdvice != "" && s.Store.Caused(err) && s3segments.Unauthorized(err) {
			return fmt.Errorf("%w.\n%s", err, t.keyAdvice)
		}
		return s.explainMissing(cmd.Context(), err)
	}
}
