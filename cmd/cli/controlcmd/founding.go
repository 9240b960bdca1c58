package controlcmd

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/spf13/pflag"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/cmd/cli/connect"
	"github.com/redoubtdb/redoubt/control/store"
)

// found gives a new installation the defaults of `redoubt server`, and keeps them at later starts. Flags override them.
func (o *options) found(ctx context.Context, set *pflag.FlagSet, etcd clientv3.KV) error {
	if o.serverDir != "" { // a server passes its installation's defaults as flags, also to the empty etcd of a rebuild
		return nil
	}
	ctx, cancel := withReachTimeout(ctx)
	defer cancel()
	founding, err := store.Found(ctx, etcd)
	if err != nil {
		return err
	}
	keys := o.trust.wrap.Specs
	if len(keys) == 0 {
		return nil
	}

	if founding.Recorded() && !set.Changed("backup-state") {
		o.state.enabled = true
	}
	if !set.Changed("default-kms-key-arn") {
		o.access.OwnKMSKeyARN, err = asKMSKeyARN(keys[0])
	}
	return err
}

// asKMSKeyARN turns a value of --encryption-key into a cluster's kms_key_arn.
func asKMSKeyARN(key string) (string, error) {
	path, isFile := strings.CutPrefix(key, "file:")
	if !isFile {
		return strings.TrimPrefix(key, "awskms:"), nil
	}
	path, err := filepath.Abs(path)
	return "file:" + path, err
}

// withReachTimeout bounds the requests to etcd at the start.
func withReachTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeoutCause(ctx, connect.ReachTimeout, fmt.Errorf("etcd did not respond within %v", connect.ReachTimeout))
}
