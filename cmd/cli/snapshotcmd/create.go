package snapshotcmd

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/cli/flags"
	"github.com/redoubtdb/redoubt/cmd/cli/managed"
	"github.com/redoubtdb/redoubt/cmd/cli/nodeconn"
	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/cmd/cli/target"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	"github.com/redoubtdb/redoubt/snapshot"
)

func newSnapshotCreate() *cobra.Command {
	cmd := &cobra.Command{
		Use: "create [NAME]", Short: "Create a snapshot of the current state or of a point in time",
		Long: `Creates a snapshot of a shard's current state. The command merges the newest valid
snapshot with the log after it, writes an RDB file, reads that file back to verify
it, uploads it, verifies the upload, and finally publishes the manifest. NAME defaults
to the current time, such as 20260102T150405.000Z.

With a NAME, a managed cluster's control plane does this, and lists the snapshot until
you delete it. "redoubt cluster create --snapshot-name" restores it. That does not apply
with --at, --at-seq, --from-node, --shard, --temp-dir or an encryption flag.

For point-in-time recovery, use --at. The snapshot then contains every write
acknowledged before that time and no write sent after it, by the primary's clock.
"redoubt status" shows how far back you can go. The running cluster is not changed; to
start a new cluster from the snapshot, use "redoubt snapshot import --from-cluster".

The command needs 512 MiB of memory, or more for very large values, and space in
--temp-dir for the RDB file and that part of the log. If it fails, it publishes nothing
and removes what it uploaded.

If part of the log in object storage is missing or damaged, the snapshot cannot be built
from there. Running nodes still have the data, but no node can restart. In that case use
--from-node, which saves a node's in-memory data and verifies and publishes it in the
same way. Choose a replica: it pauses replication while its data is read, then catches
up. A primary without replicas blocks writes for that time.

On the node's machine, --from-node needs neither etcd nor a login, only access to the
node's directory, or to the snapshot-socket of a node that you run yourself. Elsewhere,
the Redis user needs access to all keys and to the SNAPSHOT command.

In a sharded cluster, the snapshot covers all shards at one moment, with one RDB file per
shard. Every key is in exactly one file, also during resharding. The shards are processed
one at a time. With --at, the order of writes across shards holds only beyond the clock
skew between their primaries. --shard or --from-node saves one shard only, from which its
nodes can start.

` + exit.Help,
		Example: `  redoubt snapshot create
  redoubt snapshot create --from-node 10.0.2.17:6379
  redoubt snapshot create before-migration --cluster shop
  redoubt snapshot create before-deploy --at 2026-12-18T14:31:59Z
  redoubt snapshot create --at -10m
  redoubt snapshot create at-120431 --at-seq 120431`,
	}
	c := new(creation)
	o, from := &c.options, &c.from
	cmd.Args = c.readName
	cmd.Flags().StringVar(&o.Name, "name", "", "former spelling of NAME, which on a server bypasses the control plane")
	cmd.Flags().Lookup("name").Hidden = true
	flags.AddAt(cmd, &o.At, &o.UpTo)
	cmd.Flags().StringVar(&o.TempDir, "temp-dir", "", "directory that holds the RDB file until it is uploaded (default: the system's temporary directory)")
	cmd.Flags().StringVar(&o.Resource, "resource", "", "ID of the control plane's resource, for the manifest")
	cmd.Flags().Lookup("resource").Hidden = true
	cmd.Flags().StringVar(&from.Node, "from-node", "", "ID, address or directory of a node whose in-memory data to save, instead of reading object storage")
	from.AddFlags(cmd)
	c.tags, c.asJSON = addTagsFlag(cmd), output.AddJSONFlag(cmd)
	t := target.AddVerbFlags(cmd, target.Verb{
		DirectFlags: []string{"at", "at-seq", "from-node", "shard", "temp-dir", "resource", "encryption-key", "encrypt-snapshots"},
		APIFlags:    []string{"tags"},
		Need: func(args []string) target.Need {
			if len(args) == 0 {
				return target.Either
			}
			return target.PrefersAPI
		},
		Owned: func(cmd *cobra.Command, s *target.Session, args []string) (bool, error) {
			if len(args) == 0 {
				return false, nil
			}
			return s.Managed(cmd.Context())
		},
	})
	t.Sources.Names = append(t.Sources.Names, "requirepass")
	c.local = findLocalNode(cmd, t, &from.Node)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return c.local.explain(t, target.Run(t, c.run)(cmd, args))
	}
	return cmd
}

// managedTimeout is how long the command waits for a control plane's snapshot, which can take hours.
const managedTimeout = 24 * time.Hour

// creation holds the flags of `redoubt snapshot create`.
type creation struct {
	options snapshot.CreateOptions
	from    nodeconn.Access
	local   *localNode
	tags    *map[string]string
	asJSON  *bool
}

func (c *creation) readName(cmd *cobra.Command, args []string) error {
	switch {
	case len(args) == 0:
		return nil
	case len(args) > 1 || args[0] == "" || cmd.Flags().Changed("name"):
		return usage.Errorf(cmd, "%s takes one snapshot name, or none", cmd.CommandPath())
	}
	c.options.Name = args[0]
	return nil
}

func (c *creation) run(cmd *cobra.Command, s *target.Session, _ []string) error {
	switch {
	case s.API == nil:
		return c.runDirect(cmd, s)
	case c.options.Name == "":
		return usage.Errorf(cmd, "a control plane's snapshot needs a name")
	}
	return managed.For(cmd, s, managedTimeout).CreateSnapshot(c.options.Name, *c.tags)
}

// source selects the shard, or with whole all shards, and adopts the nodes' encryption.
func (c *creation) source(ctx context.Context, s *target.Session) (on *target.Session, source snapshot.Source, whole bool, err error) {
	if s.Etcd == nil { // a shard of a sharded cluster has its slots in its data
		return s, snapshot.Source{Shard: s.Shard, Slots: target.AllSlots, Head: noHead{}}, false, nil
	}
	if c.local.socket == "" {
		if s, whole, err = s.SnapshotShard(ctx, c.from.Node, c.options); err != nil {
			return nil, source, false, err
		}
	}
	if source, err = s.SnapshotSource(ctx); err == nil {
		err = s.AdoptNodeEncryption(ctx)
	}
	return s, source, whole, err
}

func (c *creation) runDirect(cmd *cobra.Command, s *target.Session) error {
	o, from := c.options, &c.from
	if from.Node != "" && (o.UpTo != 0 || !o.At.IsZero()) {
		return usage.Errorf(cmd, "--from-node saves the node's current data, not an earlier state: remove --at and --at-seq")
	}
	s, source, whole, err := c.source(cmd.Context(), s)
	if err != nil {
		return err
	}
	var stepped []string
	o.Stepped = func(note string) { stepped = append(stepped, note) }
	if o.Name != "" {
		if err := snapshot.CheckName(o.Name); err != nil {
			return err
		}
	}
	began := time.Now()
	p := output.NewProgress(cmd.ErrOrStderr(), "creating the snapshot")
	o.Progress = p.Snapshot
	if !whole {
		o.Shards = []snapshot.Source{source}
	}
	var m *snapshot.Manifest
	if whole {
		m, err = s.Repo().CreateCut(cmd.Context(), s.History().Logs(), o)
	} else if c.local.socket != "" {
		m, err = c.local.save(cmd, s, o)
	} else if from.Node != "" {
		m, err = createFromNode(cmd, s, from, o)
	} else if m, err = s.Repo().Create(cmd.Context(), o); err != nil && !errors.Is(err, snapshot.ErrOutOfReach) {
		err = saveHint(cmd.Context(), s, err)
	}
	p.Done()
	for _, note := range stepped {
		fmt.Fprintf(cmd.ErrOrStderr(), "Note: %s\n", note)
	}
	if errors.Is(err, snapshot.ErrEtcdLacks) {
		next := "stop all nodes of the shard and run `redoubt recover`"
		if s.OnServer {
			next = "run `redoubt recover --all`"
		}
		fmt.Fprintf(cmd.ErrOrStderr(), "%v.\nNow %s to continue from this snapshot.\n", err, next)
		err = nil
	}
	if err != nil {
		return err
	}
	if part := &m.Shards[0]; !whole && part.Sharded && part.Slots != target.AllSlots {
		fmt.Fprintf(cmd.ErrOrStderr(), "Note: the cluster is sharded, and this snapshot holds only shard %d.\n", s.Shard)
	}
	if *c.asJSON {
		return output.JSON(cmd.OutOrStdout(), m)
	}
	fmt.Fprintf(cmd.OutOrStdout(), "Snapshot %s is verified and published (took %s).\n\n", m.Name, output.Duration(time.Since(began)))
	return printManifest(cmd.OutOrStdout(), s, m)
}
