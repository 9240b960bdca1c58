package memetcd

import (
	"context"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/metadata"

	"github.com/redoubtdb/redoubt/test/sim/fabric"
)

// progressEvery is etcd's default interval for clientv3.WithProgressNotify.
const progressEvery = 10 * time.Minute

// watch is one call of Watch. The server's lock guards next and queue.
type watch struct {
	client         *watcher
	op             clientv3.Op
	keys           span
	requiresLeader bool
	route          fabric.Route // to the client

	next   int64 // the first revision that has not been sent
	queue  []notification
	queued chan struct{}
}

// notification is a response on its way to the client.
type notification struct {
	resp clientv3.WatchResponse
	due  time.Time
}

func (s *Server) send(w *watch, resp clientv3.WatchResponse) {
	resp.Header = s.header()
	s.usage.countEvents(resp.Events)
	w.queue = append(w.queue, notification{resp, w.route.Due()})
	select {
	case w.queued <- struct{}{}:
	default:
	}
}

// notify sends the events that a watch selects and has not seen. They reach up to the current revision.
func (s *Server) notify(w *watch, events []*mvccpb.Event) {
	var selected []*mvccpb.Event
	for _, e := range events {
		filtered := e.Type == mvccpb.PUT && w.op.IsFilterPut() || e.Type == mvccpb.DELETE && w.op.IsFilterDelete()
		if e.Kv.ModRevision < w.next || filtered || !w.keys.contains(e.Kv.Key) {
			continue
		}
		out := &mvccpb.Event{Type: e.Type, Kv: export(e.Kv)}
		if w.op.IsPrevKV() {
			out.PrevKv = export(e.PrevKv)
		}
		selected = append(selected, out)
	}
	if len(selected) > 0 {
		// Like etcd's client, a watch resumes after the last event that it has received.
		w.next = selected[len(selected)-1].Kv.ModRevision + 1
		s.send(w, clientv3.WatchResponse{Events: selected})
	}
}

// catchUp sends what a new or resumed watch has missed.
func (s *Server) catchUp(w *watch) {
	if w.next < s.store.compacted {
		s.cancelWatch(w, s.store.compacted, "")
		return
	}
	s.notify(w, s.store.since(w.next))
}

func (s *Server) cancelWatch(w *watch, compacted int64, reason string) {
	delete(s.watches, w)
	s.send(w, clientv3.WatchResponse{Canceled: true, CompactRevision: compacted, CancelReason: reason})
}

// progress tells a watch that it has seen everything up to the current revision.
func (s *Server) progress(w *watch) {
	if _, open := s.watches[w]; open && !s.stopped && w.next <= s.store.rev+1 {
		w.next = s.store.rev + 1
		s.send(w, clientv3.WatchResponse{})
	}
}

func (s *Server) addWatch(w *watch) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if w.next = w.op.Rev(); w.next == 0 {
		w.next = s.store.rev + 1
	}
	s.watches[w] = struct{}{}
	if w.op.IsCreatedNotify() {
		s.send(w, clientv3.WatchResponse{Created: true})
	}
	if !s.stopped {
		s.catchUp(w)
	}
}

// watcher is a client's clientv3.Watcher. It owns one goroutine for each watch.
type watcher struct {
	conn
	open    context.Context
	close   context.CancelFunc
	mu      sync.Mutex // no watch starts once Close waits for those that run
	running sync.WaitGroup
}

// Watch returns when the server has the watch, as etcd's client does.
func (c *watcher) Watch(ctx context.Context, key string, opts ...clientv3.OpOption) clientv3.WatchChan {
	op, route := clientv3.OpGet(key, opts...), c.host.To(c.s.host)
	md, _ := metadata.FromOutgoingContext(ctx)
	w := &watch{
		client: c, op: op, keys: span{op.KeyBytes(), op.RangeBytes()}, requiresLeader: len(md.Get(rpctypes.MetadataRequireLeaderKey)) > 0,
		route: route.Reverse(), queued: make(chan struct{}, 1),
	}
	out := make(chan clientv3.WatchResponse)
	ctx, cancel := context.WithCancel(ctx)
	unwatch := context.AfterFunc(c.open, cancel)
	end := func() { unwatch(); cancel(); close(out) }
	arrived := c.open.Err() == nil && route.Await(route.Due(), ctx.Done())
	c.mu.Lock()
	defer c.mu.Unlock()
	if !arrived || c.open.Err() != nil {
		end()
		return out
	}
	c.s.addWatch(w)
	c.running.Go(func() {
		defer end()
		c.deliver(ctx, w, out)
		c.s.mu.Lock()
		defer c.s.mu.Unlock()
		delete(c.s.watches, w)
	})
	return out
}

// deliver passes a watch's responses on, in order, until the watch is cancelled by either side.
func (c *watcher) deliver(ctx context.Context, w *watch, out chan<- clientv3.WatchResponse) {
	var tick <-chan time.Time
	if w.op.IsProgressNotify() {
		tick = time.Tick(progressEvery)
	}
	for {
		var progress bool
		select {
		case <-w.queued:
		case <-tick:
			progress = true
		case <-ctx.Done():
			return
		}
		c.s.mu.Lock()
		if progress {
			c.s.progress(w)
		}
		queue := w.queue
		w.queue = nil
		c.s.mu.Unlock()
		for _, n := range queue {
			if !w.route.Await(n.due, ctx.Done()) {
				return
			}
			c.host.AwaitRunning()
			select {
			case out <- n.resp:
			case <-ctx.Done():
				return
			}
			if n.resp.Canceled {
				return
			}
		}
	}
}

// RequestProgress asks for a progress notification on all of the client's watches.
func (c *watcher) RequestProgress(ctx context.Context) error {
	_, err := call(ctx, c.conn, c, func(c *watcher) (struct{}, error) {
		for w := range c.s.watches {
			if w.client == c {
				c.s.progress(w)
			}
		}
		return struct{}{}, nil
	})
	return clientv3.ContextError(ctx, err)
}

// Close ends all watches.
func (c *watcher) Close() error {
	c.mu.Lock()
	c.close()
	c.mu.Unlock()
	c.running.Wait()
	return nil
}
