package etcdwatch

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// Flag tells a loop that polls etcd whether a read could find anything new. It caches no values. It is raised at first,
// by each change under a prefix, after DefaultAudit without one, and for as long as its watch cannot be started.
type Flag struct {
	client *clientv3.Client
	prefix string
	stop   func()

	raised, synced atomic.Bool
}

// NewFlag watches a prefix until Close.
func NewFlag(ctx context.Context, client *clientv3.Client, prefix string) *Flag {
	ctx, cancel := context.WithCancel(ctx)
	var watching sync.WaitGroup
	f := &Flag{client: client, prefix: prefix, stop: func() { cancel(); watching.Wait() }}
	// The caller's own reads report errors.
	w := Watcher{Client: client, Log: slog.New(slog.DiscardHandler), Passing: func(error) (string, bool) { return "", true }}
	watching.Go(func() { _ = w.Keep(ctx, flagView{f}, prefix, clientv3.WithPrefix()) })
	return f
}

// Take lowers the flag, and reports whether it was raised. The caller reads afterwards, and calls Raise if that fails.
func (f *Flag) Take() bool {
	blind := !f.synced.Load()
	return f.raised.Swap(false) || blind
}

// Raise makes the next Take return true.
func (f *Flag) Raise() { f.raised.Store(true) }

// Close ends the watch.
func (f *Flag) Close() { f.stop() }

type flagView struct{ *Flag }

func (v flagView) Sync(ctx context.Context) (int64, error) {
	v.synced.Store(false)
	ctx, cancel := context.WithTimeout(ctx, DefaultAudit)
	defer cancel()
	resp, err := v.client.Get(ctx, v.prefix) // for the revision
	if err != nil {
		return 0, err
	}
	v.Raise()
	v.synced.Store(true)
	return resp.Header.Revision, nil
}

func (v flagView) Apply(context.Context, []*clientv3.Event, bool) error {
	v.Raise()
	return nil
}
