package server

import (
	"io"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redoubtdb/redoubt/node/pubsub/broker"
	"github.com/redoubtdb/redoubt/test/bubble"
)

// stuckClients leave a client of each class with more than 1,000 bytes of output and no further traffic. The first
// reply is small, so the write that is stuck began below the limit. Each returns whether its client was closed.
var stuckClients = map[string]struct {
	class ClientClass
	stick func(t *testing.T, s *served) (closed func() bool)
}{
	"normal": {ClassNormal, func(t *testing.T, s *served) func() bool {
		c := s.pipe()
		ask(t, c, "ECHO small")
		io.WriteString(c, "ECHO "+strings.Repeat("x", 2000)+"\r\n")
		return cutOnce(s)
	}},
	"monitor": {ClassNormal, func(t *testing.T, s *served) func() bool {
		ask(t, s.pipe(), "MONITOR")
		publishSmallThenLarge(t, s)
		return cutOnce(s)
	}},
	"subscriber": {ClassPubSub, func(t *testing.T, s *served) func() bool {
		ask(t, s.pipe(), "SUBSCRIBE a")
		publishSmallThenLarge(t, s)
		return cutOnce(s)
	}},
	"replica": {ClassReplica, func(t *testing.T, s *served) func() bool {
		near, _ := net.Pipe()
		done := make(chan struct{}, 1)
		go func() { s.tellMessages(near, broker.StreamRequest{}); done <- struct{}{} }()
		synctest.Wait()
		publishSmallThenLarge(t, s)
		return func() bool { return len(done) == 1 }
	}},
}

func cutOnce(s *served) func() bool {
	return func() bool { return s.Stats.OutputLimitCuts.Load() == 1 }
}

func publishSmallThenLarge(t *testing.T, s *served) {
	c := s.pipe()
	for _, size := range []int{1, 2000} {
		ask(t, c, "PUBLISH a "+strings.Repeat("x", size))
		synctest.Wait()
	}
}

func TestSoftLimitClosesStuckClients(t *testing.T) {
	const softFor = time.Minute
	for name, c := range stuckClients {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				s := servePipes(t)
				var limits OutputLimits
				limits[c.class] = OutputLimit{Soft: 1000, SoftFor: softFor}
				s.settings.Output.Store(&limits)
				closed := c.stick(t, s)
				time.Sleep(softFor)
				if synctest.Wait(); closed() {
					t.Error("closed before the soft limit's time was over")
				}
				time.Sleep(recheckEvery)
				if synctest.Wait(); !closed() {
					t.Error("still open")
				}
			})
		})
	}
}

func TestLoweredLimitClosesStuckClients(t *testing.T) {
	for name, c := range stuckClients {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				s := servePipes(t)
				closed := c.stick(t, s)
				time.Sleep(time.Minute)
				var limits OutputLimits
				limits[c.class] = OutputLimit{Hard: 1000}
				if synctest.Wait(); closed() {
					t.Error("closed below the limit")
				}
				s.settings.Output.Store(&limits)
				time.Sleep(recheckEvery)
				if synctest.Wait(); !closed() {
					t.Error("still open")
				}
			})
		})
	}
}
