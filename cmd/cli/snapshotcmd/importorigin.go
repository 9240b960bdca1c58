package snapshotcmd

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/redoubtdb/redoubt/cmd/cli/flags"
	"github.com/redoubtdb/redoubt/cmd/cli/target"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/crypto/masterkey"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
	"github.com/redoubtdb/redoubt/snapshot/keyring"
)

// importOrigin is the flags that name another cluster's snapshot, or a point in its log.
type importOrigin struct{ cluster, snapshot, log, store, keys string }

func (o *importOrigin) check(cmd *cobra.Command, files []string) error {
	if o.cluster == "" || (o.snapshot == "") == (o.log == "") || len(files) > 0 {
		return usage.Errorf(cmd, "pass either files, or both --from-cluster and --from-snapshot")
	}
	if err := etcdfence.CheckName(o.cluster); err != nil {
		return usage.Errorf(cmd, "--from-cluster: %w", err)
	}
	if o.log == "" {
		return snapshot.CheckName(o.snapshot)
	}
	if _, err := parseLogPoint(o.log); err != nil {
		return usage.Errorf(cmd, "%w", err)
	}
	return nil
}

// parseLogPoint returns an Origin with only the point that --from-log names.
func parseLogPoint(text string) (*snapshot.Origin, error) {
	if text == "latest" {
		return &snapshot.Origin{}, nil
	}
	if seq, err := strconv.ParseUint(text, 10, 64); err == nil && seq > 0 {
		return &snapshot.Origin{UpTo: seq}, nil
	}
	at, err := time.Parse(time.RFC3339Nano, text)
	if err != nil || at.IsZero() {
		return nil, fmt.Errorf("--from-log: %q is neither a time in RFC 3339, the number of an entry, nor latest", text)
	}
	return &snapshot.Origin{At: at}, nil
}

// open finds the origin before anything of the new cluster is stored, and sets it in the options.
func (o *importOrigin) open(ctx context.Context, s *target.Session, into *snapshot.ImportOptions) error {
	conn := s.Conn
	conn.Cluster, conn.Store = o.cluster, cmp.Or(o.store, conn.Store)
	store, err := conn.OpenStore(ctx, s.Log, nil)
	if err != nil {
		return err
	}
	master := s.Master
	if o.keys != "" {
		master, err = masterkey.OpenWithFormer(strings.Split(o.keys, ","))
		if err != nil {
			return fmt.Errorf("the keys of cluster %s: %w", o.cluster, err)
		}
	}
	source := clusterlog.Open(s.Etcd, store, keyring.New(master, store, o.cluster), o.cluster, s.Log)
	if o.log != "" {
		return o.openLog(ctx, source, s.Shard, into)
	}

	m, err := source.Snapshots.Show(ctx, o.snapshot)
	if err != nil {
		return fmt.Errorf("%s: %w", store.URL(""), err)
	}
	if err := m.RefusePartial(); err != nil {
		return err
	}
	// The copy of an encrypted snapshot is encrypted, unless the command line says otherwise.
	if m.Shards[0].Encrypted != nil && s.Sources.From["encrypt-snapshots"] != flags.FromFlag {
		s.Encryption.Snapshots = true
	}
	into.From = &snapshot.Origin{Repo: source.Snapshots, Snapshot: o.snapshot}
	return nil
}

func (o *importOrigin) openLog(ctx context.Context, source *clusterlog.Cluster, shard int, into *snapshot.ImportOptions) error {
	from, err := parseLogPoint(o.log)
	if err != nil {
		return err
	}
	layout, err := source.Layout(ctx)
	if err != nil {
		return fmt.Errorf("read cluster %s: %w", o.cluster, err)
	}
	from.Repo = source.Snapshots
	from.Head = source.Shard(shard).Fence
	into.From = from
	if layout.Sharded() {
		into.FromShards = new(source.Logs())
	}
	return nil
}
