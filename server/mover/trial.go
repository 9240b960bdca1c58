package mover

import (
	"context"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/server/peer"
	"github.com/redoubtdb/redoubt/server/rolemove"
	"github.com/redoubtdb/redoubt/server/roster"
	"github.com/redoubtdb/redoubt/server/timing"
)

const (
	// A port is tried several times, because a stall of this machine spoils only the attempt during which it happens.
	trialAttempts = 5
	attemptTime   = 500 * time.Millisecond
	trialTime     = trialAttempts * attemptTime
	// promptRead is far enough below trialTime that a bucket which is slow for all machines favors none.
	promptRead = time.Second
)

// trial tries a machine's paths to the bucket and to nodes. The kernel completes a TCP connection by itself, so a node
// that is busy, full or short of CPU time passes.
type trial struct {
	dial       func(ctx context.Context, network, address string) (net.Conn, error)
	readBucket func(context.Context) error
}

// run takes up to trialTime.
func (t trial) run(ctx context.Context, ports []string) rolemove.Paths {
	var all sync.WaitGroup
	results := make([]rolemove.Result, len(ports))
	for i, address := range ports {
		all.Go(func() { results[i] = t.tryPort(ctx, address) })
	}
	paths := rolemove.Paths{Bucket: t.tryBucket(ctx), Ports: map[string]rolemove.Result{}}
	all.Wait()
	for i, address := range ports {
		paths.Ports[address] = results[i]
	}
	return paths
}

func (t trial) tryPort(ctx context.Context, address string) rolemove.Result {
	connected := 0
	for range trialAttempts {
		attempt, cancel := context.WithTimeout(ctx, attemptTime)
		if conn, err := t.dial(attempt, "tcp", address); err == nil {
			connected++
			_ = conn.Close() // nothing was sent
		}
		<-attempt.Done()
		cancel()
	}
	switch connected {
	case trialAttempts:
		return rolemove.Works
	case 0:
		return rolemove.Fails
	}
	return ""
}

func (t trial) tryBucket(ctx context.Context) rolemove.Result {
	ctx, cancel := context.WithTimeout(ctx, trialTime)
	defer cancel()
	switch began := time.Now(); {
	case t.readBucket(ctx) != nil:
		return rolemove.Fails
	case time.Since(began) <= promptRead:
		return rolemove.Works
	}
	return ""
}

// answerTrial handles peer.Trial.
func (mv *Mover) answerTrial(ctx context.Context, ports []string) (rolemove.Report, error) {
	paths := trial{new(net.Dialer).DialContext, mv.ReadBucket}.run(ctx, ports)
	r := mv.Fitness()
	r.Paths = paths
	return r, nil
}

// stayingMachines returns the machines that are not being removed, including this one.
func (mv *Mover) stayingMachines() []roster.Machine {
	return slices.DeleteFunc(slices.Clone(mv.State().View.Machines), func(m roster.Machine) bool { return m.Removing })
}

// tryEverywhere runs a trial on all machines at once.
func (mv *Mover) tryEverywhere(ctx context.Context, ports []string) []rolemove.Report {
	q := newInquiry(mv.Peers, mv.Self.Name, mv.stayingMachines(), peer.Inquiry{Trial: true, Ports: ports})
	reports, vanished := q.run(ctx)
	if !slices.Contains(vanished, true) {
		return reports
	}

	// A machine that still renews its lease runs, and its clients may reach what it does.
	ctx, cancel := context.WithTimeout(ctx, timing.Tick)
	defer cancel()
	all, err := fleet.Open(mv.Etcd, fleet.Options{}).Overview(ctx)
	for i := range reports {
		_, registered := all.Hosts[reports[i].Machine]
		reports[i].Dead = vanished[i] && err == nil && !registered
	}
	return reports
}
