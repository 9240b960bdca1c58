package controlcmd

import (
	"context"
	"fmt"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/controlstate"
	"github.com/redoubtdb/redoubt/internal/crypto/masterkey"
	"github.com/redoubtdb/redoubt/s3segments"
)

// stateOptions is --backup-state.
type stateOptions struct {
	enabled bool
	keeper  *controlstate.Keeper // after open, if enabled
}

// open prepares the copy without any request. The caller calls release.
func (o *stateOptions) open(ctx context.Context, etcd *clientv3.Client, store s3segments.Config, keySpecs []string) (release func(), _ error) {
	if !o.enabled {
		return func() {}, nil
	}
	keys, err := masterkey.Open(keySpecs)
	if err != nil {
		return nil, fmt.Errorf("--encryption-key: %w", err)
	}
	backup, err := controlstate.Open(ctx, controlstate.Config{Etcd: etcd, Store: store, Keys: keys})
	if err != nil {
		return nil, fmt.Errorf("--backup-state: %w", err)
	}
	o.keeper = controlstate.NewKeeper(backup)
	return backup.Close, nil
}
