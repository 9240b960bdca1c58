package dev

import (
	"context"
	"fmt"

	"github.com/redoubtdb/redoubt/internal/buildinfo"
	"github.com/redoubtdb/redoubt/jobs/recovery"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
	"github.com/redoubtdb/redoubt/snapshot/keyring"
)

// recover rebuilds the first cluster from object storage if the Config asks for it.
func (d *Dev) recover(ctx context.Context) error {
	if !d.cfg.Recover {
		return nil
	}
	t, err := d.cluster().Topology(ctx)
	if err != nil {
		return err
	}
	if err := d.endLastRun(ctx, t.Members()); err != nil {
		return err
	}
	d.recovered, err = d.recovery().Recover(ctx, clusterlog.Selection{Shard: Shard}, recovery.Options{})
	if err != nil {
		return fmt.Errorf("dev: %w", err)
	}
	return nil
}

// importData finishes an interrupted import into several shards, whatever the Config says. Otherwise it imports
// the files or the other dev's data that the Config names.
func (d *Dev) importData(ctx context.Context) (err error) {
	c := d.recovery()
	d.imported, err = c.FinishImport(ctx)
	if err == nil && d.imported == nil {
		d.imported, err = d.earlierImport(ctx)
	}
	if err == nil && d.imported == nil {
		err = d.withImport(ctx, func(ctx context.Context, o snapshot.ImportOptions) (err error) {
			d.imported, err = c.Import(ctx, o)
			return err
		})
	}
	if err != nil {
		return fmt.Errorf("dev: %w", err)
	}
	return nil
}

// importName is the name of the snapshot that is made of From or Import, or "" without them.
func (c *Config) importName() string {
	switch {
	case c.From.Dir != "":
		return "restored"
	case len(c.Import) > 0:
		return "import"
	}
	return ""
}

// withImport calls fn if the Config names data to begin with, while that can be read.
func (d *Dev) withImport(ctx context.Context, fn func(context.Context, snapshot.ImportOptions) error) error {
	o := snapshot.ImportOptions{
		Name: d.cfg.importName(), Shard: Shard, Shards: d.cfg.Shards, Files: d.cfg.Import, Progress: d.cfg.Progress, AllowIncomplete: d.cfg.AllowIncomplete,
		Databases: d.cfg.Settings.Databases, SkipUnsupported: d.cfg.SkipUnsupported, SkipUnsupportedIndexes: d.cfg.SkipUnsupportedIndexes, Alone: true,
	}
	switch {
	case d.cfg.From.Dir != "":
		return d.withOrigin(ctx, func(ctx context.Context, from *snapshot.Origin, shards *snapshot.Cluster) error {
			o.From, o.FromShards = from, shards
			return fn(ctx, o)
		})
	case len(d.cfg.Import) > 0:
		return fn(ctx, o)
	}
	return nil
}

func (d *Dev) recovery() recovery.Cluster {
	return recovery.Cluster{Cluster: clusterlog.Open(d.etcd.client, d.store, nil, Cluster, d.cfg.Logger), Repo: d.repo()}
}

func (d *Dev) repo() *snapshot.Repo {
	return snapshot.Open(d.store, Cluster, snapshot.Options{
		Version: buildinfo.Version(), Logger: d.cfg.Logger, Keys: keyring.New(d.keys.master, d.store, Cluster), Encrypt: d.cfg.EncryptSnapshots,
	})
}

// Imported is the snapshot that was made of Config.Import or Config.From, nil without.
func (d *Dev) Imported() *snapshot.Imported { return d.imported }

// Recovered is what was rebuilt from object storage, nil without
// Config.Recover.
func (d *Dev) Recovered() *recovery.Result { return d.recovered }
