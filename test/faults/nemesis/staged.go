package nemesis

import (
	"context"
	"net"

	"github.com/redoubtdb/redoubt/test/faults/cluster"
	"github.com/redoubtdb/redoubt/test/faults/resumption"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// Staged returns the scenarios of package resumption, which need a standalone shard. They are not part of All, because
// what they reach depends on timing. Run fails with resumption.ErrViolated if one finds a violation.
func Staged() (all []Nemesis) {
	for _, s := range resumption.All() {
		all = append(all, Nemesis{s.Name, s.About, func(ctx context.Context, e *Env) error { return stage(ctx, e, s) }, whole})
	}
	return all
}

func stage(ctx context.Context, e *Env, s resumption.Scenario) error {
	p, err := e.claimPrimary(ctx)
	if err != nil {
		return err
	}
	defer p.release()
	via, err := e.claimReplica(ctx)
	if err != nil {
		return err
	}
	defer via.release()
	defer p.Client.Heal()
	e.logf("a client reaches %s through %s", p.ID, via.ID)
	e.record.hit(p.ID)
	return s.Run(ctx, forwarding{p.Node, via.Node}, e.key(s.Name))
}

// forwarding is a resumption.Stage whose relay is a replica's primary port.
type forwarding struct{ primary, via *cluster.Node }

func (f forwarding) DialRelay(ctx context.Context) (net.Conn, error) {
	return f.via.Access.DialAndLogIn(ctx, f.via.Port)
}

func (f forwarding) DialPrimary(ctx context.Context) (net.Conn, error) {
	return f.primary.Access.DialAndLogIn(ctx, f.primary.Direct)
}

func (f forwarding) HoldRequests() { f.primary.Client.Blackhole(testenv.Up) }
func (f forwarding) HoldReplies()  { f.primary.Client.Blackhole(testenv.Down) }
func (f forwarding) SlowReplies()  { f.primary.Client.Throttle(testenv.Down, 1<<20) }
func (f forwarding) BreakAtRelay() { f.primary.Client.ResetClients() }

func (f forwarding) Break() {
	f.primary.Client.Reset()
	f.primary.Client.Heal()
}
