// Package restores runs live restores (package restore) for the control plane's API.
//
// Any control plane makes plans and takes requests, which it stores as one job per cluster under
// /redoubt-control/restores/. The leader's Runner applies the plan of each job and writes its progress back. The
// steps that are done are stored in the cluster with their keys, so the next leader continues exactly where the last
// one was. For the same reason the cluster needs no fence against a deposed leader: two processes that apply one plan
// never repeat a step.
//
// Plans are made and applied by a child process (package restorejob), so a restore that is killed does not take the
// control plane with it. Its attempt fails, and the next one resumes.
//
// A job whose restore has begun is only ever resumed, so a restore that was canceled outside the API stays canceled.
package restores

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/restorejob"
	"github.com/redoubtdb/redoubt/control/store"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/sys/child"
	"github.com/redoubtdb/redoubt/jobs/restore"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/snapshot/clusterlog"
	"github.com/redoubtdb/redoubt/snapshot/keyring"
)

// Objects opens the object storage of clusters.
type Objects interface {
	// Open returns a cluster's objects and the data keys that its master keys unwrap. The caller closes the store.
	Open(ctx context.Context, cluster string, masterKeys []string) (*s3segments.Store, *keyring.Keys, error)
	// Command prepares a child process of this program that reaches the cluster with those master keys.
	Command(ctx context.Context, cluster string, masterKeys []string, args ...string) *child.Cmd
}

// Service is what requests and the Runner need. It is safe for concurrent use.
type Service struct {
	Etcd    *clientv3.Client
	Store   *store.Store
	Objects Objects
	// Dial connects to a shard's primary. The log records actor as the user.
	Dial   func(ctx context.Context, cluster string, shard int, actor string) (net.Conn, error)
	Logger *slog.Logger

	planning sync.Once
	planners chan struct{} // has an element for each plan that is being made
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
	primary := restore.Primary{Dial: func(ctx context.Context, shard int) (net.Conn, error) { return s.Dial(ctx, c.Name, shard, by) }}
	return work(restore.Open(clusterlog.Open(s.Etcd, objects, keys, c.Name, s.Logger), 0, primary))
}

// runJob runs a job in a child process.
func (s *Service) runJob(ctx context.Context, c Cluster, j restorejob.Job, progress restore.Progress) (restorejob.Outcome, error) {
	command := func(ctx context.Context) *child.Cmd {
		return s.Objects.Command(ctx, c.Name, c.MasterKeys, restorejob.Command)
	}
	return restorejob.Run(ctx, command, j, progress, s.Logger.With("cluster", c.Name))
}

// note records an event, which tokens of every role can read, so it must not name keys.
func (s *Service) note(ctx context.Context, c Cluster, kind wire.EventType, reason, format string, args ...any) {
	e := wire.Event{Resource: wire.Clusters + "/" + c.Name, Type: kind, Reason: reason, Message: fmt.Sprintf(format, args...)}
	if err := s.Store.Events.Add(ctx, e); err != nil {
		s.Logger.Warn("cannot record an event", "resource", e.Resource, "reason", reason, "err", err)
	}
}
