package endpoint

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/relay"
	"github.com/redoubtdb/redoubt/relay/cluster"
	"github.com/redoubtdb/redoubt/relay/discovery"
)

const (
	// portsAhead is how many ports are bound for shards that do not exist yet. A node may redirect a client to a new
	// shard before the sidecar has heard of it.
	portsAhead = 16
	// rebindEvery is the pause between two attempts at a port that is taken.
	rebindEvery = time.Second
)

// CheckShardPorts returns why ShardPort and ShardHost are not valid.
func (cfg SidecarConfig) CheckShardPorts() error {
	_, port, _ := net.SplitHostPort(cmp.Or(cfg.Listen, DefaultSidecarListen)) // a malformed address fails when it is bound
	own, _ := strconv.Atoi(port)
	_, notIP := netip.ParseAddr(cfg.ShardHost)
	switch {
	case cfg.ShardPort == 0 && cfg.ShardHost == "":
		return nil
	case cfg.ShardPort == 0:
		return errors.New("a host for the shards needs a port for them")
	case notIP != nil && strings.Contains(cfg.ShardHost, ":"):
		return errors.New("give the shards' host without a port or brackets")
	case cfg.ShardPort > 0 && own >= cfg.ShardPort && own <= cfg.ShardPort+portsAhead:
		return fmt.Errorf("the shards' ports from %d on include the relay's own: start them above %d", cfg.ShardPort, own)
	}
	return cluster.Ports{Host: cmp.Or(cfg.ShardHost, "localhost"), Base: cfg.ShardPort}.Check()
}

// tryFirstShardPort refuses the ports of another sidecar, to whose cluster this one would send its clients' writes.
func (cfg SidecarConfig) tryFirstShardPort(own net.Listener) error {
	if cfg.ShardPort == 0 {
		return nil
	}
	first := *own.Addr().(*net.TCPAddr)
	first.Port = cfg.ShardPort
	ln, err := net.Listen("tcp", first.String())
	if err != nil {
		return fmt.Errorf("%w: choose another --shard-port, far from that of any other relay", err)
	}
	return ln.Close()
}

// portsFor implements relay.Config.Ports.
func (cfg SidecarConfig) portsFor(c *relay.Client) *cluster.Ports {
	reached, _, _ := net.SplitHostPort(c.Conn.LocalAddr().String()) // it comes from a net.TCPAddr
	return &cluster.Ports{Host: cmp.Or(cfg.ShardHost, reached), Base: cfg.ShardPort, TLS: c.TLS}
}

// shardPorts holds a sidecar's port for each shard that exists, was removed, or may be added next.
type shardPorts struct {
	host   string
	base   int
	finder *discovery.Finder
	serve  func(ln net.Listener, shard int) *relay.Relay
	log    *slog.Logger

	cancel context.CancelFunc
	wg     sync.WaitGroup

	mu     sync.Mutex
	relays map[int]*relay.Relay // by shard
	failed map[int]error        // the members without a port
}

// start binds the first ports, and then follows the cluster until stop.
func (p *shardPorts) start() {
	ctx, cancel := context.WithCancel(context.Background())
	p.cancel, p.relays = cancel, map[int]*relay.Relay{}
	members := p.bind()
	p.wg.Go(func() {
		for ctx.Err() == nil {
			pause, cancel := context.WithTimeout(ctx, rebindEvery)
			p.finder.AwaitOtherShards(pause, members)
			cancel()
			members = p.bind()
		}
	})
}

// bind opens the missing ports, and returns the shards that it has gone by.
func (p *shardPorts) bind() []int {
	p.mu.Lock()
	defer p.mu.Unlock()
	members, highest := p.finder.Shards()
	failed := map[int]error{}
	for shard := range min(highest+portsAhead, etcdfence.MaxShard) + 1 {
		if p.relays[shard] != nil {
			continue
		}
		ln, err := p.listen(shard)
		if err == nil {
			p.relays[shard] = p.serve(ln, shard)
		} else if slices.Contains(members, shard) {
			if failed[shard] = fmt.Errorf("shard %d has no port: %w", shard, err); p.failed[shard] == nil {
				p.log.Error("clients cannot reach a shard: free its port, or change --shard-port", "shard", shard, "err", err)
			}
		}
	}
	p.failed = failed
	return members
}

func (p *shardPorts) listen(shard int) (net.Listener, error) {
	if p.base+shard > math.MaxUint16 {
		return nil, fmt.Errorf("%d is above the highest port", p.base+shard)
	}
	return net.Listen("tcp", net.JoinHostPort(p.host, strconv.Itoa(p.base+shard)))
}

// healthy fails if an existing shard has no port. p may be nil.
func (p *shardPorts) healthy() error {
	if p == nil {
		return nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	var problems []error
	members, _ := p.finder.Shards()
	for _, shard := range members {
		if p.relays[shard] == nil {
			problems = append(problems, cmp.Or(p.failed[shard], fmt.Errorf("shard %d has no port yet", shard)))
		}
	}
	return errors.Join(problems...)
}

// whileComplete makes new clients wait while a shard has no port. They would be told to use it, and reach another program.
func (p *shardPorts) whileComplete(find func(context.Context) (relay.Target, error)) func(context.Context) (relay.Target, error) {
	return func(ctx context.Context) (relay.Target, error) {
		for {
			target, err := find(ctx) // first, so that the shards are known
			if err != nil {
				return target, err
			}
			if err = p.healthy(); err == nil || backoff.Sleep(ctx, rebindEvery/10) != nil {
				return target, err
			}
		}
	}
}

// stop returns the relays, which the caller must close. p may be nil.
func (p *shardPorts) stop() []*relay.Relay {
	if p == nil {
		return nil
	}
	p.cancel()
	p.wg.Wait()
	return slices.Collect(maps.Values(p.relays))
}
