package controlstate

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
)

const (
	markerKey = etcdkeys.ControlState
	// maxIDs bounds the marker while uploads keep failing.
	maxIDs = 1000
	// Bounds of one transaction, below etcd's default limits.
	maxOps   = 100
	maxBytes = 512 << 10
)

// errRace reports that another writer or recovery came first.
var errRace = errors.New("another process is saving or recovering the control plane's state")

// marker is etcd's record of the copy. Its JSON form is stored.
type marker struct {
	Installation string `json:"installation"`
	Owner        string `json:"owner"`
	// Generation is the last one announced. Its upload may have failed.
	Generation uint64 `json:"generation"`
	// IDs are those of the generation before it, and of each attempt to upload it.
	IDs      []string  `json:"ids"`
	Recovery *progress `json:"recovery,omitempty"`

	revision int64 // of the key
}

// progress is how far a recovery has come.
type progress struct {
	From     Condition `json:"from"`
	Restored bool      `json:"restored"` // Restore has completed
}

func (m marker) exists() bool { return m.revision != 0 }

// announce adds an attempt to upload the generation after newest, which may be nil, and returns its header.
func (m *marker) announce(newest *generation, digest string) header {
	if newest != nil && newest.Generation >= m.Generation {
		m.Generation, m.IDs = newest.Generation+1, []string{newest.id()}
	}
	m.Generation = max(m.Generation, 1)
	h := header{Installation: m.Installation, Owner: m.Owner, Generation: m.Generation, Digest: digest}
	if !slices.Contains(m.IDs, h.id()) {
		m.IDs = append(m.IDs, h.id())
	}
	if len(m.IDs) > maxIDs {
		m.IDs = slices.Delete(m.IDs, 1, 2)
	}
	return h
}

func readMarker(ctx context.Context, etcd clientv3.KV) (m marker, err error) {
	resp, err := etcd.Get(ctx, markerKey)
	if err == nil && len(resp.Kvs) > 0 {
		m.revision, err = resp.Kvs[0].ModRevision, json.Unmarshal(resp.Kvs[0].Value, &m)
	}
	if err != nil {
		return m, fmt.Errorf("read %s from etcd: %w", markerKey, err)
	}
	return m, nil
}

// write stores the marker. Error: errRace if it has changed since it was read.
func (m *marker) write(ctx context.Context, etcd clientv3.KV) (err error) {
	m.revision, err = m.commit(ctx, etcd, clientv3.OpPut(markerKey, encode(m)))
	return err
}

// commit runs one transaction if the marker is unchanged, and returns its revision.
func (m marker) commit(ctx context.Context, etcd clientv3.KV, ops ...clientv3.Op) (int64, error) {
	resp, err := etcd.Txn(ctx).If(clientv3.Compare(clientv3.ModRevision(markerKey), "=", m.revision)).Then(ops...).Commit()
	switch {
	case err != nil:
		return 0, fmt.Errorf("write to etcd: %w", err)
	case !resp.Succeeded:
		return 0, errRace
	}
	return resp.Header.Revision, nil
}

// commitAll is commit in as many transactions as it takes.
func (m marker) commitAll(ctx context.Context, etcd clientv3.KV, ops []clientv3.Op) error {
	for len(ops) > 0 {
		n := 0
		for size := 0; n < min(len(ops), maxOps) && size < maxBytes; n++ {
			size += len(ops[n].ValueBytes())
		}
		if _, err := m.commit(ctx, etcd, ops[:n]...); err != nil {
			return err
		}
		ops = ops[n:]
	}
	return nil
}
