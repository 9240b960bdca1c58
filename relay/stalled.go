package relay

import (
	"context"
	"time"

	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/relay/mux"
)

// TCP doubles its pause after each lost retransmission. So a link stays silent long after a network fault has ended, and
// can miss every gap in one that comes and goes. Silence alone does not justify closing it, because some connections
// cannot be resumed. But a node that completes a new handshake also sends heartbeats, however busy its event loops are.

// redialEvery is the pause between two tries at the node of a silent link.
const redialEvery = 100 * time.Millisecond

// closeIfStalled ends a link that stays silent although its node answers a new connection. Its clients then resume on
// another. It returns when the link has ended.
func (r *Relay) closeIfStalled(link *mux.Link, u *upstream) {
	for link.AwaitSilence() {
		for link.Silent() && backoff.Sleep(u.ctx, redialEvery) == nil {
			if r.answers(u) && staysSilent(link) {
				r.cfg.Logger.Warn("replacing a stalled link for forwarded clients, because the node answers new connections", "node", u.Addr)
				link.Abort()
			}
		}
	}
}

func (r *Relay) answers(u *upstream) bool {
	ctx, cancel := context.WithTimeout(u.ctx, dialFor)
	defer cancel()
	nc, err := r.cfg.Identity.DialForLoop(ctx, u.Addr, u.Key)
	if err == nil {
		nc.Close()
	}
	return err == nil
}

// staysSilent leaves a node that has just been frozen the time for its overdue heartbeat.
func staysSilent(link *mux.Link) bool {
	for waited := time.Duration(0); waited < silentFor && link.Silent(); waited += silentStep {
		time.Sleep(silentStep)
	}
	return link.Silent()
}
