package node

import (
	"errors"
	"net"
	"syscall"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/internal/telemetry/insight"
	"github.com/redoubtdb/redoubt/relay/observer"
)

func TestWithdrawnEndpointAnswersProbes(t *testing.T) {
	t.Parallel()
	n := startNode(t, nil)
	h, primary, readers := holding(t, n.cfg.Cluster, nil)
	p := &probed{t: t, observer: observer.New(n.shard)}
	defer p.observer.Close()
	private := h.Withdraw([]string{n.cfg.Cluster}, time.Hour)[n.cfg.Cluster]
	if _, err := net.Dial("tcp", primary); !errors.Is(err, syscall.ECONNREFUSED) {
		t.Fatalf("a client got %v", err)
	}
	p.await(insight.Accepted, observer.ProbeTarget{Addr: private}, observer.ProbeTarget{Addr: readers})
	h.Withdraw([]string{"another"}, time.Hour)
	p.await(insight.Accepted, observer.ProbeTarget{Addr: primary})
}
