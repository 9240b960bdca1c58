package dev

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/control/keywrap"
	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/internal/crypto/masterkey"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/region/pairing/pairstore"
	"github.com/redoubtdb/redoubt/snapshot"
	"github.com/redoubtdb/redoubt/snapshot/keyring"
)

// keys are those of Config.EncryptionKeys, in the forms that the parts take. Without any all is nil.
type keys struct {
	specs  []string // good in any working directory
	master *masterkey.Keys
	wrap   *keywrap.Keys
}

func openKeys(specs []string) (k keys, err error) {
	k.specs = slices.Clone(specs)
	for i, spec := range specs {
		if path, ok := strings.CutPrefix(spec, "file:"); ok && path != "" {
			if path, err = filepath.Abs(path); err != nil {
				return k, err
			}
			if strings.ContainsAny(path, `,"`) { // child processes get a list
				return k, fmt.Errorf("%s has a comma or a quote in its path: move the key", path)
			}
			k.specs[i] = "file:" + path
		}
	}
	if k.master, err = masterkey.Open(k.specs); err != nil {
		return k, err
	}
	k.wrap, err = keywrap.Open(k.specs)
	return k, err
}

// ofNewClusters is the kms_key_arn of clusters that name none.
func (k keys) ofNewClusters() string {
	if len(k.specs) == 0 {
		return ""
	}
	return strings.TrimPrefix(k.specs[0], "awskms:")
}

// standbyKeyPatience is how long the mirror has to fetch the report of a standby that got the key while dev was down.
const standbyKeyPatience = 10 * time.Second

// encryptLogs creates the first data key of each shard whose log is in clear text, if there is a master key. A node
// that finds a data key at its start encrypts from its first write. Left to itself, a primary would write clear text
// until every recent node has the key, including replicas of the last run, which the lock proves to be dead.
func (d *Dev) encryptLogs(ctx context.Context) error {
	if d.keys.master == nil {
		return nil
	}
	for _, shard := range d.shards {
		if err := d.encryptLog(ctx, shard); err != nil {
			return fmt.Errorf("encrypt the log of shard %d: %w", shard, err)
		}
	}
	return nil
}

func (d *Dev) encryptLog(ctx context.Context, shard int) error {
	st, err := d.shard(shard).State(ctx)
	if err != nil {
		return err
	}
	// The nodes of a new shard create its key, and a standby gets the primary region's.
	if st.Tail == 0 || !st.Sealed.Mode.Writes() {
		return nil
	}
	// Either copy counts: a second first key would take the place of one that object storage has lost.
	published, err := d.shard(shard).DataKey(ctx)
	if err != nil {
		return err
	}
	ring := keyring.New(d.keys.master, d.store, Cluster).Shard(shard)
	stored, err := ring.Objects(ctx)
	if err != nil {
		return err
	}
	if len(published) > 0 || len(stored) > 0 {
		return nil
	}
	if err := d.awaitStandbyKey(ctx, shard); err != nil {
		return err
	}
	d.clearText.Log = true
	return ring.Advance(ctx, 0)
}

// awaitStandbyKey refuses a master key that a standby region lacks, because it could no longer read the log.
func (d *Dev) awaitStandbyKey(ctx context.Context, shard int) error {
	deadline := time.Now().Add(standbyKeyPatience)
	for {
		reason, err := pairstore.KeyRefusal(ctx, d.etcd.client, Cluster, shard, d.keys.master.ID())
		if err != nil {
			return err
		}
		if reason == "" {
			return nil
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("%w: %s.\nFirst restart the standby with this --encryption-key. If it is gone, start without the key and run `redoubt standby detach`", ErrConfig, reason)
		}
		if err := backoff.Sleep(ctx, peerPoll); err != nil {
			return err
		}
	}
}

// ClearText is what is stored without encryption, although there is a master key.
type ClearText struct {
	Log       bool     // this start has added the key to the first cluster's existing log
	Snapshots []string // of the first cluster, by name
	// Clusters are the managed clusters without a key. Each follows its own spec, so it stays unencrypted until an
	// update sets its kms_key_arn, for example to KeyARN.
	Clusters []string
	KeyARN   string
}

// findClearSnapshots lists the unencrypted snapshots, if new ones are encrypted.
func (d *Dev) findClearSnapshots(ctx context.Context) error {
	if !d.cfg.EncryptSnapshots {
		return nil
	}
	all, err := d.repo().List(ctx)
	if err != nil {
		return fmt.Errorf("dev: %w", err)
	}
	for _, s := range all {
		if s.Err == nil && slices.ContainsFunc(s.Manifest.Shards, func(part snapshot.Shard) bool { return part.Encrypted == nil }) {
			d.clearText.Snapshots = append(d.clearText.Snapshots, s.Name)
		}
	}
	return nil
}

// findClearClusters lists the managed clusters that the master key does not encrypt.
func (d *Dev) findClearClusters(ctx context.Context) error {
	if d.keys.master == nil || !d.cfg.Control {
		return nil
	}
	resources := store.Attach(d.etcd.client, store.Options{})
	d.clearText.KeyARN = d.keys.ofNewClusters()
	for after := ""; ; {
		page, more, err := resources.Clusters.List(ctx, after, 100)
		if err != nil {
			return fmt.Errorf("dev: %w", err)
		}
		for _, c := range page {
			after = c.Spec.Name
			if c.Spec.KMSKeyARN == "" && c.Deleting == nil {
				d.clearText.Clusters = append(d.clearText.Clusters, c.Spec.Name)
			}
		}
		if !more {
			return nil
		}
	}
}

// ClearText returns what was found at the start.
func (d *Dev) ClearText() ClearText { return d.clearText }
