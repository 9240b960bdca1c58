package recovercmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/cmd/cli/connect"
	"github.com/redoubtdb/redoubt/cmd/cli/describe"
	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/cmd/cli/target"
	"github.com/redoubtdb/redoubt/control/controlstate"
	"github.com/redoubtdb/redoubt/control/recoverall"
	"github.com/redoubtdb/redoubt/internal/crypto/masterkey"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
	"github.com/redoubtdb/redoubt/jobs/admin"
	"github.com/redoubtdb/redoubt/jobs/recovery"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot/keyring"
)

// allCommand is `redoubt recover --all`.
type allCommand struct {
	*options
	cmd *cobra.Command
	t   *target.Target
}

// allReport is its JSON output.
type allReport struct {
	Plan      *recoverall.Plan     `json:"plan"`
	Recovered []recoverall.Outcome `json:"recovered,omitempty"`
	Loss      recovery.Loss        `json:"loss,omitempty"` // absent unless a recovery was completed
}

func (a allCommand) run() error {
	text := a.cmd.OutOrStdout()
	if *a.asJSON {
		text = a.cmd.ErrOrStderr()
	}
	var r allReport
	err := a.recover(a.cmd.Context(), text, &r)
	if *a.asJSON && r.Plan != nil {
		err = errors.Join(err, output.JSON(a.cmd.OutOrStdout(), r))
	}
	return describe.OwnerError(err)
}

func (a allCommand) recover(ctx context.Context, w io.Writer, r *allReport) error {
	servers, err := findServers(a.cmd, a.t)
	if err != nil {
		return err
	}
	defer servers.close()
	var logs *recoverall.LogWatch
	err = a.open(ctx, !servers.loss.Lost, func(in recoverall.Installation) (err error) {
		if r.Plan, err = in.Plan(ctx); err == nil && servers.loss.Lost && !servers.loss.Certain && a.force {
			logs, err = in.WatchLogs(ctx, r.Plan.Clusters) // while checkAbandoned watches the heartbeats
		}
		return err
	})
	if err != nil {
		return err
	}
	if err := servers.checkAbandoned(a.cmd); err != nil {
		return err
	}
	disks, err := a.readDisks(ctx)
	if err != nil {
		return err
	}
	servers.printPlan(w)
	printPlan(w, r.Plan)
	printDisks(w, disks)
	switch {
	case r.Plan.Control == nil && len(r.Plan.Clusters) == 0 && !servers.needed():
		return fmt.Errorf("%w: %s has no cluster of this installation; check --store and --cluster", admin.ErrNotFound, a.t.Conn.Store)
	case !r.Plan.Needed() && !servers.needed():
		if fmt.Fprintln(w, "\nNothing needs a recovery."); len(disks) > 0 {
			fmt.Fprintln(w, "--etcd-data-dir was not used: entries cannot be added to a log that has continued.")
		}
		return nil
	case a.DryRun:
		fmt.Fprintln(w, "\nNothing was changed (--dry-run).")
		return nil
	case !a.yes:
		if err := output.Confirm(ctx, a.cmd, "Recover?"); err != nil {
			return err
		}
	}
	if servers.loss.Lost && (servers.loss.Certain || a.force) {
		if err := a.checkDown(ctx, r.Plan, logs); err != nil {
			return err
		}
	}
	if err := servers.resetEtcd(a.cmd, a.force); err != nil {
		return err
	}
	disks = append(disks, servers.oldDisks(a.cmd, w)...)
	err = a.open(ctx, true, func(in recoverall.Installation) (err error) {
		in.Disks = disks
		if r.Recovered, err = in.Run(ctx, r.Plan); err != nil {
			return err
		}
		return servers.finish(ctx, in.Step)
	})
	if printOutcomes(w, r.Recovered); err != nil {
		return explain(err)
	}
	var text string
	r.Loss, text = verdict(r.Recovered)
	_, err = fmt.Fprintf(w, "\n%s\n%s\n", nextStep(r.Plan), text)
	return err
}

// checkDown refuses if a log grows. It finishes the watch that has begun, if any.
func (a allCommand) checkDown(ctx context.Context, p *recoverall.Plan, begun *recoverall.LogWatch) error {
	return a.open(ctx, false, func(in recoverall.Installation) error {
		if begun != nil {
			return begun.Finish(ctx, in.Step)
		}
		return in.CheckDown(ctx, p.Clusters)
	})
}

// explain says how to continue after an error.
func explain(err error) error {
	switch {
	case errors.Is(err, recovery.ErrAlive):
		return err
	case errors.Is(err, recovery.ErrUnsavedMemory):
		return fmt.Errorf("%w.\nLeave that node running: it keeps trying to save its data. Fix any error and run this command again,\nor add --allow-data-loss", err)
	case errors.Is(err, recovery.ErrWouldLose):
		return fmt.Errorf("%w.\nRunning nodes still have their data. Save it with `redoubt snapshot create --from-node` and run this command again,\nor add --allow-data-loss", err)
	}
	return fmt.Errorf("%w.\nThe recovery is incomplete. Leave the nodes running, fix the cause, and run this command again", err)
}

// open calls use with the installation, and shows its progress.
func (a allCommand) open(ctx context.Context, withEtcd bool, use func(recoverall.Installation) error) (err error) {
	p, conn := output.NewProgress(a.cmd.ErrOrStderr(), "connecting"), a.t.Conn
	defer p.Done()
	in := recoverall.Installation{Etcd: conn.EtcdURLs(), Named: conn.Cluster, LostEtcds: a.LostEtcds, AcceptLoss: a.acceptLoss, Progress: p.Snapshot, Step: p.Step}
	var etcd *clientv3.Client
	if withEtcd {
		if etcd, err = conn.DialEtcd(ctx); err != nil {
			return err
		}
		defer func() { err = errors.Join(err, connect.CloseEtcd(etcd)) }()
		if err := reach(ctx, etcd, &conn); err != nil {
			return err
		}
	}
	conn.Cluster = ""
	if in.Bucket, err = conn.OpenStore(ctx, a.t.Log, nil); err != nil {
		return err
	}
	defer in.Bucket.Close()
	store := s3segments.Config{
		URL: conn.Store, Endpoint: conn.Endpoint, Region: conn.Region, PathStyle: conn.PathStyle, DialTLS: conn.StoreTLS().Dial,
		AccessKey: conn.AccessKey, SecretKey: conn.SecretKey, Encryption: conn.Encryption, KMSKey: conn.KMSKey,
	}
	if in.Control, err = controlstate.Open(ctx, controlstate.Config{Etcd: etcd, Store: store, Keys: a.t.Master}); err != nil {
		return err
	}
	defer in.Control.Close()
	in.Open = func(ctx context.Context, name string, keys []string) (recovery.Cluster, error) {
		return openCluster(ctx, *a.t, etcd, name, keys)
	}
	return use(in)
}

// reach requires an etcd with a quorum.
func reach(ctx context.Context, etcd *clientv3.Client, conn *connect.Options) error {
	asking, cancel := context.WithTimeout(ctx, connect.ReachTimeout)
	defer cancel()
	if _, err := etcd.Get(asking, etcdkeys.Cluster(conn.Cluster)+etcdkeys.Topology); err != nil {
		return fmt.Errorf("etcd at %s: %w%s.\nIf its data is lost, leave the nodes running and start an empty etcd first", strings.Join(conn.EtcdURLs(), ", "), err, conn.PlaintextHint(ctx))
	}
	return nil
}

// openCluster uses the given master keys, and those of the recorded ones that this machine has.
func openCluster(ctx context.Context, t target.Target, etcd *clientv3.Client, name string, recorded []string) (c recovery.Cluster, err error) {
	var specs []string
	for _, spec := range slices.Concat(recorded, t.Encryption.Specs) {
		if _, err := masterkey.Open([]string{spec}); err == nil && !slices.Contains(specs, spec) {
			specs = append(specs, spec)
		}
	}
	master, err := masterkey.Open(specs)
	if err != nil {
		return c, err
	}
	t.Conn.Cluster = name
	s := &target.Session{Target: &t, Etcd: etcd}
	if s.Store, err = t.Conn.OpenStore(ctx, t.Log, nil); err != nil {
		return c, err
	}
	s.Keys = keyring.New(master, s.Store, name)
	return s.Recovery(), nil
}
