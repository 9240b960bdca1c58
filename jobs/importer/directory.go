package importer

import (
	"cmp"
	"context"
	"net"
	"slices"
	"sync"
)

// directory finds the nodes of a cluster from one address, as a cluster client does. It remembers them, so it outlives
// the node at that address. It is safe for concurrent use.
type directory struct {
	seed Server

	mu    sync.Mutex
	nodes []clusterNode // of the last answer, the one that gave it first
}

// server is a node with the seed's login. Certificates usually have host names, so TLS prefers those.
func (d *directory) server(n clusterNode) Server {
	s, host := d.seed, n.host
	if s.TLS != nil {
		host = cmp.Or(n.hostname, host)
	}
	seedHost, _, _ := net.SplitHostPort(s.Address)
	s.Address, s.Dial = net.JoinHostPort(cmp.Or(host, seedHost), n.port), nil
	return s
}

func (d *directory) remember(l layout) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.nodes = l.nodes
}

// layout asks the known nodes in turn, and then the seed.
func (d *directory) layout(ctx context.Context) (layout, error) {
	d.mu.Lock()
	known := d.nodes
	d.mu.Unlock()
	for _, n := range known {
		// The address may have passed to a node of another cluster.
		if l, err := d.server(n).layout(ctx); err == nil && len(l.nodes) > 0 && l.nodes[0].id == n.id {
			d.remember(l)
			return l, nil
		}
	}
	l, err := d.seed.layout(ctx)
	if err == nil {
		d.remember(l)
	}
	return l, err
}

// primaries returns those that have slots, ordered by address.
func (d *directory) primaries(ctx context.Context) (all []Server, _ error) {
	l, err := d.layout(ctx)
	for _, n := range l.shards {
		all = append(all, d.server(n))
	}
	slices.SortFunc(all, func(a, b Server) int { return cmp.Compare(a.Address, b.Address) })
	return all, err
}

func (s Server) layout(ctx context.Context) (layout, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	conn, err := s.connect(ctx)
	if err != nil {
		return layout{}, err
	}
	return askLayout(conn)
}
