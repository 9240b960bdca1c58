// Package observer fetches reports (package insight) from a cluster's nodes over the inter-node channel. It
// needs permission to write the cluster's observers/ keys in etcd and network access to the nodes' client
// ports, but no user or certificate of the cluster. With the same permission, it connects an import to the
// primary.
package observer

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/internal/net/lookup"
	"github.com/redoubtdb/redoubt/internal/telemetry/insight"
	"github.com/redoubtdb/redoubt/relay/channel"
)

const (
	// answerWithin is how long a node that is dead holds up the answers of the others.
	answerWithin = 1500 * time.Millisecond
	// heardAfter is about when nodes know of a registration. One that does not yet answers the next time.
	heardAfter = 100 * time.Millisecond
)

// Observer is one cluster's. It registers when it first asks, and keeps its connections until Close. It
// is safe for concurrent use.
type Observer struct {
	cluster *etcdfence.Shard
	dialer  Dialer

	mu       sync.Mutex
	identity *channel.Identity
	info     etcdfence.NodeInfo
	reg      *etcdfence.Registration
	links    map[string]*link // by the nodes' ids
}

// New makes an observer of the cluster that a shard belongs to.
func New(cluster *etcdfence.Shard) *Observer { return NewOn(cluster, nil) }

// Dialer connects to nodes, as a net.Dialer does.
type Dialer = channel.Dialer

// NewOn is New for an observer that connects through dialer. A nil dialer uses TCP.
func NewOn(cluster *etcdfence.Shard, dialer Dialer) *Observer {
	if dialer == nil {
		dialer = lookup.Dialer{}
	}
	return &Observer{cluster: cluster, dialer: dialer, links: map[string]*link{}}
}

// Answer is a node's report with all samples that are known of it, or why there is none.
type Answer struct {
	insight.Report
	Err error
}

// Ask asks all nodes of the cluster at once, and returns the answers in their order. It sets the
// questions' Since itself.
func (o *Observer) Ask(ctx context.Context, nodes []etcdfence.NodeInfo, question func(etcdfence.NodeInfo) insight.Question) []Answer {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.keepOnly(nodes)
	ctx, cancel := context.WithTimeout(ctx, answerWithin)
	defer cancel()
	answers := make([]Answer, len(nodes))
	var asking sync.WaitGroup
	// Callers wait on a channel: waiting inside a sync.Once would stop a simulation's virtual time.
	var registerErr error
	registered := make(chan struct{})
	start := sync.OnceFunc(func() {
		asking.Go(func() {
			registerErr = o.register(ctx)
			close(registered)
		})
	})
	register := func() error {
		start()
		<-registered
		return registerErr
	}
	for i, n := range nodes {
		a := &answers[i]
		if !n.Observed {
			a.Err = errors.New("its version reports no metrics to the control plane: upgrade it")
			continue
		}
		if o.links[n.ID] == nil {
			o.links[n.ID] = &link{}
		}
		l := o.links[n.ID]
		asking.Go(func() {
			l.mu.Lock()
			defer l.mu.Unlock()
			if l.nc == nil {
				if a.Err = register(); a.Err != nil {
					return
				}
			}
			if a.Report, a.Err = l.ask(ctx, o.identity, n, question(n)); a.Err != nil {
				l.close()
				a.Err = fmt.Errorf("it does not answer the control plane at %s: %w", n.Address, a.Err)
			}
		})
	}
	asking.Wait()
	return answers
}

// register sees to it that nodes know the observer, before it connects to one.
func (o *Observer) register(ctx context.Context) (err error) {
	if o.reg != nil && o.reg.Err() == nil {
		o.reg.Update(o.info) // the key is gone if the cluster was deleted and made again
		return nil
	}
	if o.identity == nil {
		if o.identity, err = channel.NewIdentityOn(o.dialer); err != nil {
			return err
		}
		o.info = etcdfence.NodeInfo{ID: "o" + strings.ToLower(rand.Text()), Key: o.identity.Key(), Started: time.Now().UTC()}
	}
	if o.reg, err = o.cluster.RegisterObserver(ctx, o.info); err != nil {
		return fmt.Errorf("cannot register as an observer in etcd: %w", err)
	}
	return backoff.Sleep(ctx, heardAfter)
}

// keepOnly forgets all other nodes.
func (o *Observer) keepOnly(nodes []etcdfence.NodeInfo) {
	maps.DeleteFunc(o.links, func(id string, l *link) bool {
		gone := !slices.ContainsFunc(nodes, func(n etcdfence.NodeInfo) bool { return n.ID == id })
		if gone {
			l.close()
		}
		return gone
	})
}

// Close ends the connections and the registration.
func (o *Observer) Close() error {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.keepOnly(nil)
	if o.reg == nil {
		return nil
	}
	return o.reg.Close()
}

// link leads to one node.
type link struct {
	mu      sync.Mutex // ids are the nodes' own word: two may say the same
	nc      net.Conn   // nil: not connected
	talk    *insight.Conn
	samples []insight.Sample
}

func (l *link) ask(ctx context.Context, as *channel.Identity, n etcdfence.NodeInfo, q insight.Question) (r insight.Report, err error) {
	fresh := l.nc == nil
	if fresh {
		nc, err := as.Dial(ctx, n.Address, n.Key)
		if err != nil {
			return r, err
		}
		l.nc, l.talk = nc, insight.NewConn(nc)
	}
	deadline, _ := ctx.Deadline()
	if err = l.nc.SetDeadline(deadline); err == nil && fresh {
		err = channel.Pass(l.nc, channel.Passed{Epoch: channel.NoTerm, Observe: true, Client: l.nc.LocalAddr().String(), Local: l.nc.RemoteAddr().String()})
	}
	if err != nil {
		return r, err
	}
	if len(l.samples) > 0 {
		q.Since = l.samples[len(l.samples)-1].Time
	}
	switch r, err = l.talk.Ask(q); {
	case err == nil:
		l.samples = insight.Append(l.samples, r.Samples...)
		r.Samples = l.samples
	case !fresh && time.Now().Before(deadline): // the connection was idle for too long, or the node has started again
		l.close()
		return l.ask(ctx, as, n, q)
	}
	return r, err
}

func (l *link) close() {
	if l.nc != nil {
		_ = l.nc.Close() // nothing is left to say
		l.nc = nil
	}
}
