package observer

import (
	"context"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/internal/telemetry/insight"
	"github.com/redoubtdb/redoubt/relay/channel"
)

// probeWithin bounds one probe. A relay gives up on its node before that.
const probeWithin = 4 * time.Second

// ProbeTarget is a client port of a node or a relay, and how to verify it.
type ProbeTarget = channel.ProbeTarget

// Probe connects to a port, and asks whether a new client would be admitted there and its write be accepted. It also
// returns how long that took. Once the nodes know the observer, it does not use etcd.
func (o *Observer) Probe(ctx context.Context, to ProbeTarget) (a insight.ProbeAnswer, took time.Duration) {
	for range vitalsAttempts {
		as, err := o.prober(ctx, a.Stranger)
		if err != nil {
			return insight.ProbeAnswer{Verdict: insight.Verdict{Outcome: insight.Unknown, Detail: err.Error()}}, 0
		}
		began := time.Now()
		limited, cancel := context.WithTimeout(ctx, probeWithin)
		a = as.Probe(limited, to, channel.ProbeQuestion{})
		cancel()
		if took = time.Since(began); !a.Stranger {
			break
		}
	}
	return a, took
}

// prober returns the observer's identity. It registers only the first time, or after a node has not known it.
func (o *Observer) prober(ctx context.Context, again bool) (*channel.Identity, error) {
	ctx, cancel := context.WithTimeout(ctx, probeWithin)
	defer cancel()
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.reg != nil && !again {
		return o.identity, nil
	}
	err := o.register(ctx)
	if err == nil && again {
		err = backoff.Sleep(ctx, heardAfter)
	}
	return o.identity, err
}
