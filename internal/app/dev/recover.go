package dev

import (
	"context"
	"fmt"

	"github.com/redoubtdb/redoubt/internal/app/recovery"
	"github.com/redoubtdb/redoubt/internal/crypto/keyring"
	"github.com/redoubtdb/redoubt/node"
	"github.com/redoubtdb/redoubt/snapshot"
)

// recover rebuilds the shard from object storage if the Config asks for it.
func (d *Dev) recover(ctx context.Context) error {
	if !d.cfg.Recover {
		return nil
	}
	var err error
	d.recovered, err = recovery.Shard(ctx, d.repo(), d.shard(Shard), Shard, recovery.Options{})
	if err != nil {
		return fmt.Errorf("dev: %w", err)
	}
	return nil
}

// importFiles begins the shard with RDB files or another dev's data, if the Config says so.
func (d *Dev) importFiles(ctx context.Context) (err error) {
	begin := func(ctx context.Context, name string, from *snapshot.Origin) (err error) {
		d.imported, err = recovery.Import(ctx, d.repo(), d.shard(Shard), snapshot.ImportOptions{
			Name: name, Shard: Shard, Slots: "0-16383", Files: d.cfg.Import, From: from, Progress: d.cfg.Progress,
			Databases: d.cfg.Settings.Databases, SkipUnsupported: d.cfg.SkipUnsupported,
		})
		return err
	}
	switch {
	case d.cfg.From.Dir != "":
		err = d.withOrigin(ctx, func(ctx context.Context, from *snapshot.Origin) error { return begin(ctx, "restored", from) })
	case len(d.cfg.Import) > 0:
		err = begin(ctx, "import", nil)
	}
	if err != nil {
		return fmt.Errorf("dev: %w", err)
	}
	return nil
}

func (d *Dev) repo() *snapshot.Repo {
	return snapshot.Open(d.store, Cluster, snapshot.Options{
		Version: node.Version(), Logger: d.cfg.Logger, Keys: keyring.New(d.keys.master, d.store, Cluster), Encrypt: d.cfg.EncryptSnapshots,
	})
}

// Imported is the snapshot that was made of Config.Import or Config.From, nil without.
func (d *Dev) Imported() *snapshot.Imported { return d.imported }

// Recovered is what was rebuilt from object storage, nil without
// Config.Recover.
func (d *Dev) Recovered() *snapshot.Recovered { return d.recovered }
