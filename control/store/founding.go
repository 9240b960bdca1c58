package store

import (
	"context"
	"encoding/json"
	"fmt"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
)

const foundingKey = etcdkeys.ControlFounding

// Founding records the defaults that an installation began with, so that no upgrade changes them. It is zero if a
// release without this record has founded the installation, or `redoubt server`, which keeps its own.
type Founding struct {
	DefaultsVersion int `json:"defaults_version"`
}

// Recorded reports whether the installation has a record.
func (f Founding) Recorded() bool { return f.DefaultsVersion != 0 }

// Found gives the newest defaults to an etcd on which no control plane has ever run, and returns the record that etcd
// then has. Call it before Open, whose built-in user is the evidence of an earlier run.
func Found(ctx context.Context, etcd clientv3.KV) (Founding, error) {
	newest := Founding{DefaultsVersion: spec.NewestDefaults}
	_, err := etcd.Txn(ctx).If(absent(foundingKey), absent(etcdkeys.ControlUsers).WithPrefix()).Then(put(foundingKey, newest)).Commit()
	if err != nil {
		return Founding{}, fmt.Errorf("record the installation's defaults: %w", err)
	}
	return readFounding(ctx, etcd)
}

// Founding reads the record. Do not cache it, because a recovery replaces the one that Found gave to an emptied etcd.
func (s *Store) Founding(ctx context.Context) (Founding, error) { return readFounding(ctx, s.etcd) }

func readFounding(ctx context.Context, etcd clientv3.KV) (f Founding, _ error) {
	resp, err := etcd.Get(ctx, foundingKey)
	if err == nil && len(resp.Kvs) > 0 {
		err = json.Unmarshal(resp.Kvs[0].Value, &f)
	}
	if err != nil {
		return Founding{}, fmt.Errorf("read the installation's defaults: %w", err)
	}
	return f, nil
}
