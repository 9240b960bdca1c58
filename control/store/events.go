package store

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
)

// Events are what happened, for people. They are bounded in number: the oldest go.
type Events struct {
	s    *Store
	keep int
}

func (e *Events) prefix() string       { return etcdkeys.ControlEvents }
func (e *Events) key(id string) string { return e.prefix() + id }

// Add notes something; id and time are set here.
func (e *Events) Add(ctx context.Context, event wire.Event) error { return e.Prepare(event)(ctx) }

// Prepare returns an Add that can be retried: a request that has timed out may still have recorded the event.
func (e *Events) Prepare(event wire.Event) (add func(context.Context) error) {
	event.ID, event.Time = newID(), e.s.time()
	op := put(e.key(event.ID), event)
	return func(ctx context.Context) error {
		if _, err := e.s.etcd.Do(ctx, op); err != nil {
			return fmt.Errorf("record an event for %s: %w", event.Resource, err)
		}
		e.trim(ctx)
		return nil
	}
}

// Note is Add under a fence.
func (e *Events) Note(ctx context.Context, f Fence, event wire.Event) error {
	event.ID, event.Time = newID(), e.s.time()
	if _, err := e.s.fenced(ctx, f, nil, put(e.key(event.ID), event)); err != nil {
		return fmt.Errorf("record an event for %s: %w", event.Resource, err)
	}
	e.trim(ctx)
	return nil
}

func (e *Events) trim(ctx context.Context) {
	trim(ctx, e.s, e.prefix(), e.keep, func(*mvccpb.KeyValue) bool { return true })
}

// List returns up to limit events of a resource, of all when that is "", the newest
// first, from before an id on, and whether there are more.
func (e *Events) List(ctx context.Context, resource, before string, limit int) ([]wire.Event, bool, error) {
	return e.Select(ctx, before, limit, func(ev *wire.Event) bool { return resource == "" || ev.Resource == resource })
}

// Select is List of the events that are wanted.
func (e *Events) Select(ctx context.Context, before string, limit int, want func(*wire.Event) bool) ([]wire.Event, bool, error) {
	return filtered(ctx, e.s, e.prefix(), before, limit, want)
}

// Recorded is an event with etcd's revision of its creation. Unlike IDs, revisions are in the order of the commits.
type Recorded struct {
	wire.Event
	Revision int64
}

// After returns the events that were recorded after a revision, in that order. It omits those from before notBefore,
// which etcd then need not read.
func (e *Events) After(ctx context.Context, revision int64, notBefore time.Time) ([]Recorded, error) {
	// An ID begins with its time in milliseconds.
	ms := notBefore.UnixMilli()
	first := e.key(fmt.Sprintf("%08x-%04x", ms>>16, ms&0xffff))
	resp, err := e.s.etcd.Get(ctx, first, clientv3.WithRange(clientv3.GetPrefixRangeEnd(e.prefix())),
		clientv3.WithMinCreateRev(revision+1), clientv3.WithSort(clientv3.SortByCreateRevision, clientv3.SortAscend))
	if err != nil {
		return nil, fmt.Errorf("read the events: %w", err)
	}

	events := make([]Recorded, len(resp.Kvs))
	for i, kv := range resp.Kvs {
		events[i].Revision = kv.CreateRevision
		if err := json.Unmarshal(kv.Value, &events[i].Event); err != nil {
			return nil, fmt.Errorf("read %s: %w", kv.Key, err)
		}
	}
	return events, nil
}

// reasons are what events of operations are called.
var reasons = map[wire.OpKind]string{
	wire.OpCreate: "CreateRequested", wire.OpUpdate: "UpdateRequested", wire.OpDelete: "DeleteRequested",
	wire.OpRestore: "RestoreRequested", wire.OpSnapshot: "SnapshotRequested", wire.OpFailover: "FailoverRequested",
}

// of is the event that an operation begins with.
func (e *Events) of(op *wire.Operation) wire.Event {
	return wire.Event{
		ID: newID(), Time: op.Started, Resource: op.Resource, Type: wire.Normal, Reason: reasons[op.Kind],
		Message: fmt.Sprintf("%s requested %s, version %d, operation %s", op.By, op.Kind, op.Version, op.ID),
	}
}
