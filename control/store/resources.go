package store

import (
	"context"
	"encoding/json"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/wire"
)

// Resources is a Collection, whose methods have the contracts. The Store has this interface instead, because the
// compiler instantiates the methods of a generic type again in every package that can reach the type through fields.
type Resources[S any] interface {
	Get(ctx context.Context, name string) (*wire.Resource[S], error)
	List(ctx context.Context, after string, limit int) (page []wire.Resource[S], more bool, err error)
	All(ctx context.Context) ([]wire.Resource[S], error)

	Create(ctx context.Context, by string, s S) (*wire.Resource[S], error)
	CreateOnce(ctx context.Context, by, key string, s S) (*wire.Resource[S], error)
	Update(ctx context.Context, by, name string, version int64, s S) (*wire.Resource[S], error)
	Delete(ctx context.Context, by, name string, o DeleteOptions) (*wire.Resource[S], error)
	Request(ctx context.Context, by, name string, kind wire.OpKind, arguments map[string]string) (*wire.Operation, error)
	DryRun() Resources[S]
	With(conditions []clientv3.Cmp, ops []clientv3.Op) Resources[S]

	SetStatus(ctx context.Context, f Fence, name string, status json.RawMessage) error
	Remove(ctx context.Context, f Fence, name string) error

	key(name string) string
	ref(name string) string
	get(ctx context.Context, name string) (*wire.Resource[S], int64, error)
	deleting(r *wire.Resource[S], name string) error
	operation(kind wire.OpKind, name, by string, version int64) *wire.Operation
}
