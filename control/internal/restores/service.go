// Package restores runs live restores (package restore) for the control plane's API.
//
// Any control plane makes plans and takes requests, which it stores as one job per cluster under
// /redoubt-control/restores/. The leader's Runner applies the plan of each job and writes its progress back. The
// steps that are done are stored in the cluster with their keys, so the next leader continues exactly where the last
// one was. For the same reason the cluster needs no fence against a deposed leader: two processes that apply one plan
// never repeat a step.
//
// A job whose restore has begun is only ever resumed, so a restore that was canceled outside the API stays canceled.
package restores

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/app/restore"
	"github.com/redoubtdb/redoubt/internal/base/bytesize"
	"github.com/redoubtdb/redoubt/internal/crypto/keyring"
	"github.com/redoubtdb/redoubt/internal/storage/clusterlog"
	"github.com/redoubtdb/redoubt/node/observer"
	"github.com/redoubtdb/redoubt/s3segments"
)

// Objects opens the object storage of clusters.
type Objects interface {
	// Open returns a cluster's objects and the data keys that its master keys unwrap. The caller closes the store.
	Open(ctx context.Context, cluster string, masterKeys []string) (*s3segments.Store, *keyring.Keys, error)
}

// Service is what requests and the Runner need. It is safe for concurrent use.
type Service struct {
	Etcd    *clientv3.Client
	Store   *store.Store
	Objects Objects
	// Dial connects to a shard's primary. The log records actor as the user.
	Dial func(ctx context.Context, cluster string, shard int, actor string) (net.Conn, error)
	// Memory bounds by how much the process may grow for a restore.
	Memory bytesize.Size
	Logger *slog.Logger
}

// Cluster identifies a cluster.
type Cluster struct {
	Name string `json:"name"`
	// Created tells it from another cluster of the same name. It is zero for a cluster without a resource.
	Created    time.Time `json:"created,omitzero"`
	MasterKeys []string  `json:"master_keys,omitempty"`
}

// withRestorer calls work with a restorer that writes on behalf of a caller.
func (s *Service) withRestorer(ctx context.Context, c Cluster, by string, work func(*restore.Restorer) error) error {
	objects, keys, err := s.Objects.Open(ctx, c.Name, c.MasterKeys)
	if err != nil {
		return err
	}
	defer objects.Close()
	primary := restore.Primary{Dial: func(ctx context.Context, shard int) (net.Conn, error) {
		nc, err := s.Dial(ctx, c.Name, shard, by)
		if errors.Is(err, observer.ErrTooOld) {
			err = restore.ErrTooOld
		}
		return nc, err
	}}
	return work(restore.Open(clusterlog.Open(s.Etcd, objects, keys, c.Name, s.Logger), 0, primary))
}

// note records an event, which tokens of every role can read, so it must not name keys.
func (s *Service) note(ctx context.Context, c Cluster, kind wire.EventType, reason, format string, args ...any) {
	e := wire.Event{Resource: wire.Clusters + "/" + c.Name, Type: kind, Reason: reason, Message: fmt.Sprintf(format, args...)}
	if err := s.Store.Events.Add(ctx, e); err != nil {
		s.Logger.Warn("cannot record an event", "resource", e.Resource, "reason", reason, "err", err)
	}
}
