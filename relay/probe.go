package relay

import (
	"context"
	"errors"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/tlsconn"
	"github.com/redoubtdb/redoubt/internal/telemetry/insight"
	"github.com/redoubtdb/redoubt/relay/channel"
)

const (
	// maxProbes is how many probes do not count as clients. Further ones do, so their number is bounded too.
	maxProbes = 8
	// probeFor is how long a probe waits for a node. A planned failover takes less, and the caller waits longer.
	probeFor = 3 * time.Second
)

// serveProbe answers a probe for the node that a client would reach. The relay does not know the observers, so it passes
// on the key that the caller has proved, and nothing that the caller has sent. It always returns an error.
func (r *Relay) serveProbe(t *tlsconn.Conn) error {
	r.probes.Add(1)
	defer r.probes.Add(-1)
	if err := t.SetDeadline(time.Now().Add(shortPatience)); err != nil {
		return err
	}
	return errors.Join(errEnded, channel.AnswerProbe(t, func(channel.ProbeQuestion) insight.ProbeAnswer {
		client := channel.Passed{Client: t.RemoteAddr().String(), Local: t.LocalAddr().String(), TLS: !r.cfg.Plain, Reader: r.cfg.Reader, Cluster: r.cfg.Cluster}
		a := r.probeNode(channel.PeerKey(t.ConnectionState()), client)
		if a.Outcome != insight.Unknown && !a.Outcome.Fails() { // so a node has accepted the key
			a.RelayFailures = r.failures.total.Load()
		}
		return a
	}))
}

// probeNode retries as dialUntilTaken does. It always opens a new connection: a shared link would hide that no further one can be opened.
func (r *Relay) probeNode(observer string, client channel.Passed) insight.ProbeAnswer {
	ctx, cancel := context.WithTimeout(r.ctx, probeFor)
	defer cancel()
	for began, full := time.Now(), 0; ; {
		t, err := r.cfg.Find(ctx)
		if err != nil {
			return insight.ProbeAnswer{Verdict: insight.Verdict{Outcome: insight.NoPrimary, Detail: "the relay knows of no primary"}}
		}
		patience := probeFor
		if client.Epoch = t.Epoch; t.Epoch <= 0 { // another node would do
			patience = dialFor
		}
		try, cancel := context.WithTimeout(ctx, patience)
		a := r.cfg.Probe(try, channel.ProbeTarget{Addr: t.Addr, Key: t.Key}, channel.ProbeQuestion{For: observer, Client: &client})
		cancel()
		switch a.Outcome {
		case insight.Down: // the caller's key is unchecked, so it does not learn the node's address
			a.Verdict = insight.Verdict{Outcome: insight.Unreachable, Detail: "the relay cannot reach the node that it forwards clients to"}
		case insight.Unknown:
			if !a.Stranger {
				a.Detail = "the node runs an earlier version"
			}
			return a
		case insight.MaxClients:
			if full++; t.Epoch > 0 || full == maxFullNodes {
				return a
			}
		case insight.NoPrimary, insight.Unreachable:
		default:
			return a
		}
		if awaitRetry(ctx, t, time.Since(began)) != nil {
			return a
		}
	}
}
