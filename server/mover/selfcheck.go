package mover

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"reflect"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/server/rolemove"
	"github.com/redoubtdb/redoubt/server/roster"
	"github.com/redoubtdb/redoubt/server/timing"
)

// selfCheckEvery is the pause between two checks while all links work.
const selfCheckEvery = 10 * time.Second

// selfCheck keeps this machine's mark of unfitness in etcd. Nothing connects to a replica until it takes over, so no
// probe would notice a filter in front of it.
type selfCheck struct {
	self       roster.Machine
	history    *History
	lostBucket *atomic.Bool // see rolemove.Report
	log        *slog.Logger

	read          func(context.Context) (nodePorts []int, mark *fleet.Unfitness, _ error)
	glance        func(ctx context.Context, addresses []string) (portFails, linkFails bool)
	bucketInDoubt func() bool
	listen        func(address string) (net.Listener, error)
	trial         func(ctx context.Context, addresses []string) []rolemove.Report
	held          func(context.Context) bool
	write         func(context.Context, *fleet.Unfitness) error
	announce      func(ctx context.Context, message string)

	marked, noBucket time.Time // since when this process has seen the mark, and that part of it
}

// CheckSelf marks this machine while its nodes could not serve as primaries, until ctx ends.
func (mv *Mover) CheckSelf(ctx context.Context) {
	hosts := fleet.Open(mv.Etcd, fleet.Options{})
	c := selfCheck{
		self: mv.Self, history: &mv.History, lostBucket: &mv.lostBucket, log: mv.Log,
		read: mv.readSelf, glance: mv.glance, trial: mv.tryEverywhere, held: mv.held,
		bucketInDoubt: func() bool { return mv.Meter.BucketInDoubt(trialTime) },
		listen:        func(address string) (net.Listener, error) { return net.Listen("tcp", address) },
		write: func(ctx context.Context, mark *fleet.Unfitness) error {
			ctx, cancel := context.WithTimeout(ctx, timing.EtcdTimeout)
			defer cancel()
			return hosts.SetUnfitness(ctx, mv.Self.Name, mark)
		},
		announce: func(ctx context.Context, message string) {
			mv.Events.Announce(ctx, mv.Self, wire.Warning, "ReplicasMoved", message)
		},
	}
	c.watch(ctx)
}

func (mv *Mover) readSelf(ctx context.Context) (nodePorts []int, mark *fleet.Unfitness, _ error) {
	ctx, cancel := context.WithTimeout(ctx, timing.EtcdTimeout)
	defer cancel()
	hosts := fleet.Open(mv.Etcd, fleet.Options{})
	nodes, err := hosts.Assignments(ctx, mv.Self.Name)
	if err != nil {
		return nil, nil, err
	}
	for _, n := range nodes {
		if n.Goal == fleet.Run {
			nodePorts = append(nodePorts, n.Port)
		}
	}

	mark, err = hosts.Unfitness(ctx, mv.Self.Name)
	return nodePorts, mark, err
}

// watch runs until ctx ends.
func (c *selfCheck) watch(ctx context.Context) {
	for pause := selfCheckEvery; backoff.Sleep(ctx, pause) == nil; {
		// The links are tried without etcd too. They may be why it does not answer.
		ports, mark, err := c.read(ctx)
		f := rolemove.MachineFacts{Machine: c.self.Name, Address: c.self.Address, NodePorts: ports}
		portFails, linkFails := c.glance(ctx, slices.Sorted(maps.Values(f.Addresses())))

		pause = selfCheckEvery
		if linkFails {
			pause = timing.MeasureEvery
		}

		// A trial makes every machine read the bucket, so it needs a reason.
		if err == nil && (mark != nil || portFails || c.bucketInDoubt()) {
			f.Mark = mark
			c.examine(ctx, f)
		} else if err == nil {
			c.remember(nil)
		}
	}
}

func (c *selfCheck) examine(ctx context.Context, f rolemove.MachineFacts) {
	c.remember(f.Mark)
	f.Listening = c.inUse(f, f.NodePorts)
	f.Reports = c.tryPorts(ctx, f)
	f.Listening = c.inUse(f, f.Listening)
	f.Held = c.held(ctx)
	if f.Mark != nil {
		f.MarkedFor = time.Since(c.marked)
	}

	next, d := rolemove.Examine(f)
	if !reflect.DeepEqual(next, f.Mark) {
		if err := c.write(ctx, next); err != nil {
			c.log.Debug("cannot record whether this machine is fit for nodes", "err", err) // health reports etcd's faults
			return
		}
	}
	c.remember(next)

	switch {
	case d != (rolemove.Decision{}):
		c.history.Add(rolemove.Attempt{Move: d.Move})
		c.announce(ctx, fmt.Sprintf("moving the replicas of %s to servers that have room, because %s", d.From, d.Evidence))
	case next != nil && f.Mark == nil:
		c.log.Warn("this machine's nodes could not serve as primaries", "evidence", next.Reason())
	case next == nil && f.Mark != nil:
		c.log.Info("this machine is fit for nodes again")
	}
}

// inUse returns the ports on which a process listens. A connection would not tell, because a filter may also apply to
// the machine itself.
func (c *selfCheck) inUse(f rolemove.MachineFacts, ports []int) []int {
	addresses := f.Addresses()
	return slices.DeleteFunc(slices.Clone(ports), func(port int) bool {
		l, err := c.listen(addresses[port])
		if err == nil {
			_ = l.Close() // it has accepted nothing
		}
		return !errors.Is(err, syscall.EADDRINUSE)
	})
}

// tryPorts runs a trial. For its duration, it opens the ports that have failed before and have no node now.
func (c *selfCheck) tryPorts(ctx context.Context, f rolemove.MachineFacts) []rolemove.Report {
	addresses := f.Addresses()
	for port, address := range addresses {
		if slices.Contains(f.NodePorts, port) {
			continue
		}
		// The kernel completes the connections. If the port is taken, its owner serves as well.
		if l, err := c.listen(address); err == nil {
			defer l.Close()
		}
	}
	return c.trial(ctx, slices.Sorted(maps.Values(addresses)))
}

// remember notes for how long the machine has had a mark.
func (c *selfCheck) remember(mark *fleet.Unfitness) {
	track := func(since *time.Time, lasts bool) {
		if !lasts {
			*since = time.Time{}
		} else if since.IsZero() {
			*since = time.Now()
		}
	}
	track(&c.marked, mark != nil)
	track(&c.noBucket, mark != nil && mark.NoBucket != "")
	c.lostBucket.Store(!c.noBucket.IsZero() && time.Since(c.noBucket) >= rolemove.UnfitAfter)
}
