package reconcile

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/internal/sys/cadence"
)

const (
	// isUnfit is a word in a candidate's key below restorers.
	isUnfit = "unfit"
	// fitnessEvery is how often a candidate checks itself, which costs no request while it is fit.
	fitnessEvery = 500 * time.Millisecond
)

// ErrResigned ends the term of an unfit leader.
var ErrResigned = fmt.Errorf("%w: this one is unfit, and has resigned", ErrDeposed)

// candidacy is what a control plane tells the others during one session.
type candidacy struct {
	cli     *clientv3.Client
	lease   clientv3.LeaseID
	knows   string
	elected atomic.Bool

	announced string // empty if that is unknown
}

func (c *candidacy) announce(ctx context.Context, fit bool) (err error) {
	words := c.knows
	if !fit {
		words += " " + isUnfit
	}
	if words != c.announced {
		c.announced = words
		if _, err = c.cli.Put(ctx, fmt.Sprintf("%s%x", restorers, c.lease), words, clientv3.WithLease(c.lease)); err != nil {
			c.announced = ""
		}
	}
	return err
}

// watch keeps the announcement current. It returns when ctx ends, or when the leader should resign. Because they
// announce it, unfit candidates do not pass the role back and forth.
func (c *candidacy) watch(ctx context.Context, fit func() bool) error {
	for cadence.Sleep(ctx, fitnessEvery) == nil {
		if ok := fit(); c.announce(ctx, ok) != nil || ok || !c.elected.Load() {
			continue // the session ends if etcd stays unavailable
		}
		if successors, _ := candidatesWithout(ctx, c.cli, isUnfit); len(successors) > 0 {
			return ErrResigned
		}
	}
	return context.Cause(ctx)
}
