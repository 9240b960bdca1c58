package failovercmd

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/describe"
	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/cli/managed"
	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/cmd/cli/target"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	"github.com/redoubtdb/redoubt/control/reconcile"
	"github.com/redoubtdb/redoubt/control/wire"
)

// New returns `redoubt failover`.
func New() *cobra.Command {
	cmd := &cobra.Command{
		Use: "failover", Short: "Run a planned failover from a shard's primary to a replica",
		Long: `Asks a shard's primary to step down and waits until another node is the primary. The
primary stops accepting writes, commits the writes it has executed and releases the
shard. A replica that has applied the whole log then takes over. No acknowledged write
is lost.

Connections to the primary port pause and then continue on the new primary. Clients
connected to the node's own port get -READONLY and reconnect, as with Redis.

With follow-etcd-leader, the node that --to names stays the primary until the next
failover, even if it was the primary already. Without --to, the primary does not move
back to its previous node until that node has restarted.

In a sharded cluster, name the shard with --shard, or one of its replicas with --to.

With "redoubt server", the command refuses a replica that most servers cannot reach. It
also refuses one whose server cannot reach the bucket, unless the primary's server is
unfit too, or you pass --force. Such a primary accepts writes until its log head is full.

Use this command for planned maintenance. If a primary fails, no action is needed: a
replica takes over automatically when the primary's lease expires.

` + exit.Help,
		Example: `  redoubt failover
  redoubt failover --cluster shop
  redoubt failover --dir /tmp/try --to dev-2
  redoubt failover --cluster shop --etcd http://10.0.1.5:2379 --shard 3 --timeout 1m`,
		Args: usage.NoArgs,
	}
	to := cmd.Flags().String("to", "", "ID of the replica to promote (default: a replica that is ready, preferably near etcd's leader)")
	force := cmd.Flags().Bool("force", false, "also accept a replica whose server cannot reach the bucket")
	timeout := cmd.Flags().Duration("timeout", 15*time.Second, "maximum time to wait for the new primary; through the control plane, the default is 1h")
	asJSON := output.AddJSONFlag(cmd)
	t := target.AddVerbFlags(cmd, target.Verb{})
	t.NoStore = true
	cmd.RunE = target.Run(t, func(cmd *cobra.Command, s *target.Session, _ []string) error {
		if *timeout <= 0 {
			return usage.Errorf(cmd, "--timeout must be greater than 0")
		}
		if s.API != nil {
			return failOverManaged(cmd, s, wire.Failover{Shard: s.Shard, To: *to, Force: *force}, *timeout)
		}
		ctx, cancel := context.WithTimeoutCause(cmd.Context(), *timeout, fmt.Errorf("timed out after %v", *timeout))
		defer cancel()
		s, err := s.FailoverShard(ctx, *to)
		if err != nil {
			return err
		}
		if s.OnServer {
			*to, err = fitSuccessor(ctx, s, *to, *force)
			if err != nil {
				return err
			}
		}
		p := output.NewProgress(cmd.ErrOrStderr(), "waiting for the new primary")
		r, err := s.AdminShard().Failover(ctx, *to)
		p.Done()
		if err != nil {
			return err
		}
		if r.Changed {
			done := reconcile.Handover{Shard: r.Shard, From: r.From.ID, To: r.To.ID, Why: "`redoubt failover` requested it"}
			s.RecordEvent(cmd, "Handover", done.String())
		}
		if *asJSON {
			return output.JSON(cmd.OutOrStdout(), r)
		}
		if !r.Changed {
			_, err = fmt.Fprintf(cmd.OutOrStdout(), "%s is already the primary of shard %d\n", r.To.ID, r.Shard)
			return err
		}
		_, err = fmt.Fprintf(cmd.OutOrStdout(), "%s at %s is the primary of shard %d, epoch %d, after %d ms; the previous primary was %s\n",
			r.To.ID, describe.Address(r.To.Address, r.To.TLSAddress), r.Shard, r.To.Epoch, r.TookMs, r.From.ID)
		return err
	})
	return cmd
}

func failOverManaged(cmd *cobra.Command, s *target.Session, in wire.Failover, timeout time.Duration) error {
	if !cmd.Flags().Changed("timeout") {
		timeout = managed.DefaultTimeout // the request may wait for another operation, and does not expire
	}
	call := managed.For(cmd, s, timeout)
	if in.To == "" && !s.Select(target.AllUnlessSet).Only {
		switch shards, err := call.Shards(); {
		case err != nil:
			return err
		case len(shards) > 1:
			return target.ChooseShard(shards)
		case len(shards) == 1:
			in.Shard = shards[0]
		}
	}
	return call.Failover(in)
}
