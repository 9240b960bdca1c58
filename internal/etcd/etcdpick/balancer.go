package etcdpick

import (
	"slices"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/balancer"
	"google.golang.org/grpc/balancer/base"
	"google.golang.org/grpc/resolver"

	"github.com/redoubtdb/redoubt/internal/net/lookup"
)

// policy is the name that the balancer has in gRPC.
const policy = "redoubt_answering_members"

// window is how many bytes etcd may send ahead: enough for a gigabyte a second between zones. Left to
// find that out, gRPC follows each answer with a ping.
const window = 4 << 20

// socketBuffer is how many bytes one system call transfers. With gRPC's default, a full entry takes 16 calls.
const socketBuffer = 128 << 10

func init() { balancer.Register(builder{}) }

// DialOptions make a client of etcd choose its members as this package does:
// clientv3.Config's field of the same name. etcd's resolver asks for gRPC's
// round_robin, which is therefore not listened to. No proxy of the environment
// (HTTPS_PROXY) comes between: all members would be one behind it. Every client needs
// these options, which also bound the reconnect backoff.
func DialOptions() []grpc.DialOption { return dialOptions(lookup.Dialer{}.DialContext) }

func dialOptions(dial dialFunc) []grpc.DialOption {
	return []grpc.DialOption{
		grpc.WithConnectParams(reconnect),
		grpc.WithContextDialer(dial.member),
		grpc.WithNoProxy(),
		grpc.WithStaticStreamWindowSize(window),
		grpc.WithStaticConnWindowSize(window),
		grpc.WithReadBufferSize(socketBuffer),
		grpc.WithWriteBufferSize(socketBuffer),
		grpc.WithDefaultCallOptions(grpc.ForceCodecV2(codec{})),
		grpc.WithChainUnaryInterceptor(useResponseBuffer),
		grpc.WithDisableServiceConfig(),
		grpc.WithDefaultServiceConfig(`{"loadBalancingConfig": [{"` + policy + `": {}}]}`),
	}
}

type builder struct{}

func (builder) Name() string { return policy }

// Build makes the balancer of one client, which knows nothing of others'.
func (builder) Build(cc balancer.ClientConn, o balancer.BuildOptions) balancer.Balancer {
	pickers := &pickerBuilder{members: newMembers(), now: time.Now}
	return endpoints{base.NewBalancerBuilder(policy, pickers, base.Config{HealthCheck: true}).Build(cc, o)}
}

// endpoints gives the balancer below the addresses that etcd's resolver names as
// endpoints of one address each.
type endpoints struct{ balancer.Balancer }

func (e endpoints) UpdateClientConnState(s balancer.ClientConnState) error {
	if len(s.ResolverState.Addresses) == 0 {
		var addrs []resolver.Address
		for _, ep := range s.ResolverState.Endpoints {
			addrs = append(addrs, ep.Addresses...)
		}
		s.ResolverState.Addresses = addrs
	}
	return e.Balancer.UpdateClientConnState(s)
}

type pickerBuilder struct {
	members  *members
	quickest quickest
	next     atomic.Uint32
	now      func() time.Time
}

func (b *pickerBuilder) Build(info base.PickerBuildInfo) balancer.Picker {
	if len(info.ReadySCs) == 0 {
		return base.NewErrPicker(balancer.ErrNoSubConnAvailable)
	}
	p := &picker{b: b}
	byAddr := make(map[string]balancer.SubConn, len(info.ReadySCs))
	for sc, i := range info.ReadySCs {
		byAddr[i.Address.Addr] = sc
		p.addrs = append(p.addrs, i.Address.Addr)
	}
	slices.Sort(p.addrs)
	for _, a := range p.addrs {
		p.conns = append(p.conns, byAddr[a])
	}
	return p
}

// picker chooses among the members that are connected.
type picker struct {
	b     *pickerBuilder
	addrs []string
	conns []balancer.SubConn // of the addrs
}

func (p *picker) Pick(info balancer.PickInfo) (balancer.PickResult, error) {
	if n, ok := info.Ctx.Value(probeKey{}).(int); ok {
		n %= len(p.addrs)
		picked(info.Ctx, p.addrs[n], nil)
		return balancer.PickResult{SubConn: p.conns[n]}, nil
	}
	sent := p.b.now()
	first, trial, hurry := 0, false, hurried(info.Ctx)
	if hurry {
		first, trial = p.b.quickest.first(info.Ctx, p.addrs)
	} else {
		first = int(p.b.next.Add(1) % uint32(len(p.addrs)))
	}
	choose := func() int { return p.b.members.choose(p.addrs, first, sent) }
	var at int
	if r, ok := info.Ctx.Value(rotationKey{}).(*Rotation); ok {
		at = r.next(p.addrs, choose)
	} else {
		at = choose()
	}
	picked(info.Ctx, p.addrs[at], func(silence time.Duration) { p.b.members.silent(p.addrs[at], silence, p.b.now()) })
	return balancer.PickResult{SubConn: p.conns[at], Done: func(d balancer.DoneInfo) {
		now := p.b.now()
		p.b.members.answered(p.addrs[at], sent, now, d.BytesReceived, d.Err)
		if hurry && d.Err == nil && d.BytesReceived {
			p.b.quickest.answered(p.addrs[at], trial, now.Sub(sent))
		}
	}}, nil
}
