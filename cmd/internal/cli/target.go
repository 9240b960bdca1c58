package cli

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	clientv3 "go.etcd.io/etcd/client/v3"

	apiclient "github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/reconcile"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/app/admin"
	"github.com/redoubtdb/redoubt/internal/app/dev"
	"github.com/redoubtdb/redoubt/internal/crypto/keyring"
	"github.com/redoubtdb/redoubt/internal/crypto/masterkey"
	"github.com/redoubtdb/redoubt/node"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot"
)

const (
	defaultDir = "./redoubt-data"
	// reachTimeout is how long a command waits for etcd's first answer.
	reachTimeout = 5 * time.Second
)

// targetHelp ends the help of every command that has a target.
const targetHelp = `The command connects to a running "redoubt dev", found by its directory (--dir), or to
the cluster given by --cluster, --etcd and --store. You can also set these flags in the
environment (REDOUBT_CLUSTER, REDOUBT_ETCD, ...) or in the --config file, which can be a
node's. AWS credentials come from the standard AWS credential chain.`

// target says which shard of which cluster a command works on.
type target struct {
	dir     string
	shard   int
	conn    connection
	audit   auditOptions
	noEtcd  bool // the command does without etcd
	noStore bool // the command does without object storage
	surveys bool // the command reports an unavailable additional etcd itself
	devPID  int  // of the dev that is worked on; 0: a real cluster
	sources *sources
	log     *slog.Logger

	encryption encryptionOptions
	master     *masterkey.Keys

	apiFlags *apiFlags         // nil: the command cannot go through the control plane
	api      *apiclient.Client // nil: it does not
}

// addTarget gives a command the flags that choose its target, and the reading
// of the environment and the configuration file before it runs.
func addTarget(cmd *cobra.Command) *target { return addTargetWith(cmd, nil) }

// addTargetWith is addTarget with more connection flags, which may be nil.
func addTargetWith(cmd *cobra.Command, more *pflag.FlagSet) *target {
	t := &target{log: slog.New(slog.DiscardHandler)}
	set := pflag.NewFlagSet("target", pflag.ContinueOnError)
	set.StringVar(&t.dir, "dir", defaultDir, "data directory of a running redoubt dev")
	set.IntVar(&t.shard, "shard", 0, "shard number")
	set.String(configFlag, "", "YAML configuration file whose keys are flag names")
	t.conn.addFlags(set)
	t.encryption.addFlags(set)
	t.audit.addDirectFlags(cmd, set)
	set.AddFlagSet(more)
	t.sources = newSources(set, nodeFlagNames()...)
	showApart(cmd, set, "Cluster connection flags:")
	cmd.Flags().AddFlagSet(set)
	cmd.Long = strings.TrimSpace(cmd.Long) + "\n\n" + targetHelp
	cmd.PreRunE = func(cmd *cobra.Command, _ []string) (err error) {
		if err := t.sources.fill(cmd); err != nil {
			return err
		}
		if t.apiFlags != nil && usesAPI(t.sources.from) {
			return t.resolveAPI(cmd)
		}
		if err := t.resolve(cmd); err != nil {
			return err
		}
		if t.master, err = t.encryption.open(cmd); errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("%w\nTo run a command that needs no key, such as `snapshot create --from-node`, add --encryption-key= --encrypt-snapshots=false", err)
		}
		t.conn.shareKey(t.master)
		return err
	}
	return t
}

// showApart shows a command's own flags, which it must have by now, and those of
// a set apart from each other, the latter below a heading.
func showApart(cmd *cobra.Command, set *pflag.FlagSet, heading string) {
	cmd.InitDefaultHelpFlag()
	set.SortFlags = false
	const all = "{{.LocalFlags.FlagUsages | trimTrailingWhitespaces}}"
	cmd.SetUsageTemplate(strings.Replace(cmd.UsageTemplate(), all,
		strings.TrimRight(cmd.Flags().FlagUsages(), "\n")+"\n\n"+heading+"\n"+strings.TrimRight(set.FlagUsages(), "\n"), 1))
}

// resolve fills in the connection to a running dev, unless a cluster is named.
func (t *target) resolve(cmd *cobra.Command) error {
	if t.shard < 0 || t.shard > 9999 {
		return usagef(cmd, "--shard must be between 0 and 9999, not %d", t.shard)
	}
	if err := t.conn.check(cmd); err != nil {
		return err
	}
	useDir, err := chooseTarget(t.sources.from)
	if err != nil {
		return usagef(cmd, "%w", err)
	}
	if !useDir {
		if missing := t.conn.missing(!t.noEtcd, !t.noStore); len(missing) > 0 {
			return usagef(cmd, "connecting to a cluster also requires %s", strings.Join(missing, ", "))
		}
		return nil
	}
	e, err := dev.ReadEndpoints(t.dir)
	if errors.Is(err, dev.ErrNotRunning) {
		return fmt.Errorf("%w.\nStart it with `redoubt dev --dir %s`, point --dir at one that is running,\nor connect to a cluster with --cluster, --etcd and --store", err, t.dir)
	}
	if err != nil {
		return err
	}
	t.devPID = e.PID
	if t.sources.from["encryption-key"] == fromDefault {
		t.encryption.specs = e.EncryptionKey
	}
	if t.sources.from["encrypt-snapshots"] == fromDefault {
		t.encryption.snapshots = e.EncryptSnapshots
	}
	s := e.StoreConfig()
	t.conn = connection{
		cluster: e.Cluster, etcd: e.Etcd, store: s.URL, endpoint: s.Endpoint, region: s.Region,
		pathStyle: s.PathStyle, accessKey: s.AccessKey, secretKey: s.SecretKey,
	}
	return nil
}

// chooseTarget decides whether the directory of a dev or a cluster is meant:
// what is given closer to the command line wins.
func chooseTarget(from map[string]source) (useDir bool, err error) {
	cluster := max(from["cluster"], from["etcd"], from["store"])
	switch dir := from["dir"]; {
	case cluster == fromDefault || dir > cluster:
		return true, nil
	case dir == cluster:
		return false, errors.New("--dir selects a redoubt dev, while --cluster, --etcd and --store select a cluster: use one or the other")
	}
	return false, nil
}

// session is an open target.
type session struct {
	*target
	etcd  *clientv3.Client  // nil when the command does without
	store *s3segments.Store // nil when the command does without
	keys  *keyring.Keys     // nil without store
}

// open connects and makes sure that etcd answers.
func (t *target) open(ctx context.Context) (*session, error) {
	s := &session{target: t}
	var err error
	if err := s.fenceDeletions(os.Getenv(reconcile.FenceEnv)); err != nil {
		return nil, err
	}
	if !t.noStore {
		if s.store, err = t.conn.openStore(ctx, t.log, nil); err != nil {
			return nil, err
		}
		s.keys = keyring.New(t.master, s.store, t.conn.cluster)
	}
	if t.noEtcd {
		return s, nil
	}
	if s.etcd, err = t.conn.dialEtcd(ctx); err != nil {
		return nil, err
	}
	rctx, cancel := context.WithTimeoutCause(ctx, reachTimeout, fmt.Errorf("no answer within %v", reachTimeout))
	defer cancel()
	if _, err := s.on(0).fence().State(rctx); err != nil {
		return nil, errors.Join(fmt.Errorf("etcd at %s: %w%s", strings.Join(t.conn.etcd, ", "), err, t.conn.plainHint(ctx)), s.close())
	}
	if t.shard != 0 && !t.surveys {
		if _, err := s.fence().State(rctx); err != nil {
			return nil, errors.Join(fmt.Errorf("the etcd of shard %d, which `redoubt status` names: %w", t.shard, err), s.close())
		}
	}
	return s, nil
}

// fenceDeletions lets objects be deleted only as long as they are this cluster's, and
// the control plane is elected that this is a child of. "": it is none.
func (s *session) fenceDeletions(text string) error {
	if text == "" {
		s.conn.beforeDelete = s.notOthers
		return nil
	}
	f, err := reconcile.ParseFence(text)
	if err != nil {
		return fmt.Errorf("%s: %w", reconcile.FenceEnv, err)
	}
	s.conn.beforeDelete = func(ctx context.Context) error {
		if s.etcd == nil {
			return fmt.Errorf("%w: this command does not connect to etcd", f.Lost())
		}
		if err := s.notOthers(ctx); err != nil {
			return err
		}
		return s.checkFence(ctx, f)
	}
	return nil
}

// checkFence checks the key that the parent process holds. A node's is in its shard's etcd, and a control plane's in main.
func (s *session) checkFence(ctx context.Context, f reconcile.Fence) (err error) {
	etcd := s.etcd
	if strings.HasPrefix(f.Key, "/redoubt/"+s.conn.cluster+"/shards/") {
		if etcd, err = s.fence().Client(ctx); err != nil {
			return err
		}
	}
	return f.Check(ctx, etcd)
}

// cluster returns the session's clients for package admin.
func (s *session) cluster() admin.Cluster {
	return admin.Cluster{Name: s.conn.cluster, Etcd: s.etcd, Store: s.store, Keys: s.keys, Logger: s.log}
}

// adminShard is the shard that the command works on.
func (s *session) adminShard() admin.Shard { return s.cluster().Shard(s.shard) }

// selection is the shard that --shard names, or else all shards that have nodes.
func (t *target) selection() admin.Selection {
	return admin.Selection{Shard: t.shard, Only: t.sources.from["shard"] != fromDefault}
}

// fence is the shard in etcd.
func (s *session) fence() *etcdfence.Shard { return s.adminShard().Fence() }

// segments is the shard in object storage.
func (s *session) segments() *s3segments.Shard { return s.adminShard().Segments() }

// state reads the shard from etcd, and fails if it does not exist.
func (s *session) state(ctx context.Context) (etcdfence.State, error) {
	return s.adminShard().State(ctx)
}

// on is the session for another shard.
func (s *session) on(shard int) *session {
	t := *s.target
	t.shard = shard
	return &session{target: &t, etcd: s.etcd, store: s.store, keys: s.keys}
}

// repo is the cluster's snapshots. Publishing is fenced like deleting, since the next control plane removes the files
// of a deposed one's child.
func (s *session) repo() *snapshot.Repo { return s.repoIf(s.conn.beforeDelete) }

// repoIf is repo with another guard of what is published.
func (s *session) repoIf(may func(context.Context) error) *snapshot.Repo {
	return snapshot.Open(s.store, s.conn.cluster, s.repoOptions(may))
}

func (s *session) repoOptions(may func(context.Context) error) snapshot.Options {
	return snapshot.Options{Version: node.Version(), MayPublish: may, Logger: s.log, Keys: s.keys, Encrypt: s.encryption.snapshots}
}

// whileRunning ends with ctx, and when the dev that is worked on has stopped: its
// etcd will not come back at the same address.
func (s *session) whileRunning(ctx context.Context) (context.Context, context.CancelFunc) {
	if s.devPID == 0 {
		return context.WithCancel(ctx)
	}
	return dev.WhileRunning(ctx, s.dir, s.devPID)
}

func (s *session) close() error {
	if s.etcd == nil {
		return nil
	}
	return closeEtcd(s.etcd)
}

// withTarget is the RunE of a command that works on an open target.
func withTarget(t *target, run func(*cobra.Command, *session, []string) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) (err error) {
		if t.api != nil { // the control plane audits the requests
			defer t.api.Close()
			return explain(run(cmd, &session{target: t}, args))
		}
		s, err := t.open(cmd.Context())
		if err != nil {
			return err
		}
		defer func() { err = errors.Join(err, s.close()) }()
		return t.audit.direct(cmd, &t.conn, func() error { return run(cmd, s, args) })
	}
}
