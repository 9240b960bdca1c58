package etcdset

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdkeys"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdmember"
	"github.com/redoubtdb/redoubt/internal/etcd/etcdwatch"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
)

// Dialer makes a client of an etcd. It does not wait for a connection.
type Dialer func(endpoints []string) (*clientv3.Client, error)

// Dial returns a Dialer that uses cfg with other endpoints.
func Dial(cfg clientv3.Config) Dialer {
	return func(endpoints []string) (*clientv3.Client, error) {
		cfg := cfg
		cfg.Endpoints = endpoints
		return etcdmember.NewClient(cfg)
	}
}

// New is clientv3.New followed by Enable.
func New(cfg clientv3.Config) (*clientv3.Client, error) {
	main, err := clientv3.New(cfg)
	if err == nil {
		Enable(main, Dial(cfg))
	}
	return main, err
}

// Enable lets main reach the registered etcd clusters. It must be called before main is used, and does no I/O.
// Closing main closes their clients.
func Enable(main *clientv3.Client, dial Dialer) {
	main.Watcher = &pool{Watcher: main.Watcher, main: main, dial: dial, clients: map[string]*pooled{}}
}

// pool has the clients of the additional etcd clusters. It wraps main's Watcher, because that is a part which
// clientv3 lets callers replace, and which it closes with the client. From its first client on, it owns a goroutine
// that follows the registry.
type pool struct {
	clientv3.Watcher
	main      *clientv3.Client
	dial      Dialer
	start     sync.Once
	following sync.WaitGroup

	mu      sync.Mutex
	clients map[string]*pooled // nil once it is closed
}

type pooled struct {
	*clientv3.Client
	endpoints []string
}

func poolOf(main *clientv3.Client) (*pool, error) {
	if p, ok := main.Watcher.(*pool); ok {
		return p, nil
	}
	return nil, fmt.Errorf("%w: this program connects only to the main etcd", ErrInvalid)
}

// Client returns the client of an etcd, which the caller must not close. It follows changes of the endpoints. Only the
// first call for a name needs main to be available. Errors: ErrNotFound, ErrInvalid.
func Client(ctx context.Context, main *clientv3.Client, name string) (*clientv3.Client, error) {
	if name == Main {
		return main, nil
	}
	p, err := poolOf(main)
	if err != nil {
		return nil, err
	}
	p.mu.Lock()
	known := p.clients[name]
	p.mu.Unlock()
	if known != nil {
		return known.Client, nil
	}
	e, err := Get(ctx, main, name)
	if err != nil {
		return nil, err
	}
	return p.open(e)
}

func (p *pool) open(e Etcd) (*clientv3.Client, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.clients == nil {
		return nil, context.Canceled // as a closed client reports
	}
	if p.clients[e.Name] == nil {
		cli, err := p.dial(e.Endpoints)
		if err != nil {
			return nil, fmt.Errorf("%w: connect to %s: %w", ErrInvalid, e.Name, err)
		}
		p.clients[e.Name] = &pooled{cli, e.Endpoints}
		p.start.Do(func() { p.following.Go(p.follow) })
	}
	return p.clients[e.Name].Client, nil
}

// follow keeps the clients' endpoints current until main is closed. After an error the last known ones stay in use.
func (p *pool) follow() {
	ctx, w := p.main.Ctx(), etcdwatch.Watcher{Client: p.main, Log: slog.New(slog.DiscardHandler)}
	for ctx.Err() == nil {
		_ = w.Keep(ctx, p, etcdkeys.Etcds, clientv3.WithPrefix())
		_ = backoff.Sleep(ctx, backoff.Max)
	}
}

// refresh makes this process see its own change of the registry at once.
func refresh(ctx context.Context, main *clientv3.Client) (err error) {
	if p, ok := main.Watcher.(*pool); ok {
		_, err = p.Sync(ctx)
	}
	return err
}

// Sync implements etcdwatch.View. It keeps the client of an etcd that is missing from the registry: main may have lost
// its data, and that must not stop the shards elsewhere.
func (p *pool) Sync(ctx context.Context) (int64, error) {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	all, revision, err := list(ctx, p.main)
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, e := range all {
		if c := p.clients[e.Name]; c != nil && !slices.Equal(c.endpoints, e.Endpoints) {
			c.endpoints = e.Endpoints
			c.SetEndpoints(e.Endpoints...)
		}
	}
	return revision, err
}

// Apply implements etcdwatch.View. It closes the client of an etcd that was removed.
func (p *pool) Apply(_ context.Context, events []*clientv3.Event, _ bool) error {
	for _, ev := range events {
		if ev.Type == clientv3.EventTypeDelete {
			p.drop(string(ev.Kv.Key[len(etcdkeys.Etcds):]))
		}
	}
	return etcdwatch.ErrResync
}

func (p *pool) drop(name string) {
	p.mu.Lock()
	c := p.clients[name]
	delete(p.clients, name)
	p.mu.Unlock()
	if c != nil {
		_ = c.Close() // only reports that its context has ended
	}
}

// Close is called by main's Close, after that has ended main's context.
func (p *pool) Close() error {
	p.mu.Lock()
	clients := p.clients
	p.clients = nil
	p.mu.Unlock()
	p.following.Wait()
	for _, c := range clients {
		_ = c.Close() // only reports that its context has ended
	}
	return p.Watcher.Close()
}
