package health

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
)

const (
	// MaxAge is the age above which a result or a measurement says nothing about the present.
	MaxAge = 30 * time.Second

	serversPrefix = etcdkeys.Server
	publishedKey  = etcdkeys.ServerHealth
)

// Current reports whether a result is recent enough to be shown.
func Current(h wire.Health, now time.Time) bool { return Age(h, now) <= MaxAge }

// Age returns how old a result is. The reader may be on a machine whose clock the result reports as wrong, so the
// time of the check counts by each machine's clock.
func Age(h wire.Health, now time.Time) time.Duration {
	age := now.Sub(h.Checked).Abs()
	for _, m := range h.Machines {
		age = min(age, now.Sub(h.Checked.Add(time.Duration(m.ClockOffset)*time.Second)).Abs())
	}
	return age
}

// stored is a result in etcd. Earlier versions ignore Pending, and leave it nil when they publish.
type stored struct {
	*wire.Health
	Pending *[]wire.Condition `json:"pending"`
}

// Replace stores a server's result, and returns the one that was stored before, or the zero value.
func Replace(ctx context.Context, etcd clientv3.KV, h wire.Health) (before wire.Health, _ error) {
	b, err := json.Marshal(stored{&h, &h.Pending})
	if err != nil {
		return before, err
	}
	r, err := etcd.Put(ctx, publishedKey, string(b), clientv3.WithPrevKV())
	if err != nil {
		return before, err
	}
	if r.PrevKv == nil || json.Unmarshal(r.PrevKv.Value, &before) != nil {
		return wire.Health{}, nil
	}
	return before, nil
}

// Published returns the last result that was stored, however old, and whether etcd belongs to servers.
func Published(ctx context.Context, etcd clientv3.KV) (h wire.Health, servers bool, err error) {
	r, err := etcd.Txn(ctx).Then(clientv3.OpGet(publishedKey), clientv3.OpGet(serversPrefix, clientv3.WithPrefix(), clientv3.WithCountOnly())).Commit()
	if errors.Is(err, rpctypes.ErrPermissionDenied) { // servers have all rights
		return h, false, nil
	} else if err != nil {
		return h, false, fmt.Errorf("read the installation's health: %w", err)
	}
	if kvs := r.Responses[0].GetResponseRange().Kvs; len(kvs) > 0 && json.Unmarshal(kvs[0].Value, &stored{&h, &h.Pending}) != nil {
		h = wire.Health{}
	}
	return h, r.Responses[1].GetResponseRange().Count > 0, nil
}
