package sim

import (
	"context"
	"fmt"
	"maps"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/internal/broken"
	"github.com/redoubtdb/redoubt/test/bubble"
	"github.com/redoubtdb/redoubt/test/faults/resumption"
	"github.com/redoubtdb/redoubt/test/sim/fabric"
	"github.com/redoubtdb/redoubt/test/sim/mems3"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// resumeScenario is a resumption.Scenario, or one that the simulation stages in its own way.
type resumeScenario struct {
	closes string
	play   func(*forwarding) error
}

// resumeScenarios lists each scenario under the variant that removes its guard.
func resumeScenarios() map[broken.Variant]resumeScenario {
	all := map[broken.Variant]resumeScenario{broken.RecoveryIgnored: {"recovered", lostLogHead}}
	maps.Copy(all, dataScenarios)
	all[broken.ExpiryIgnored] = resumeScenario{"expired", expiredRecord}
	all[broken.CacheKept] = resumeScenario{"", lostInvalidation}
	all[broken.PushConfirmsMulti] = resumeScenario{"reply_changed", invalidationInTransaction}
	all[broken.ReleaseUncounted] = resumeScenario{"unlogged", releasedMessage}
	for _, s := range resumption.All() {
		all[s.Finds] = resumeScenario{s.Closes, func(f *forwarding) error { return s.Run(f.t.Context(), &linkStage{f: f}, "k") }}
	}
	return all
}

func (s resumeScenario) run(t *testing.T) (err error) {
	bubble.Test(t, func(t *testing.T) {
		f := startForwarding(t, neverSeal)
		if err = s.play(f); err != nil {
			return
		}
		if s.closes == "" {
			f.expectClosed("", 0)
		} else {
			f.expectClosed(s.closes, 1)
		}
	})
	return err
}

func TestResumptionScenarios(t *testing.T) {
	testenv.Extended(t)
	for guard, s := range resumeScenarios() {
		t.Run(string(guard), func(t *testing.T) {
			if err := s.run(t); err != nil {
				t.Error(err)
			}
		})
	}
}

// lostLogHead restores etcd from a backup while no node with the later writes is left. A connection that continued
// would have replies to commands that the shard has no trace of.
func lostLogHead(f *forwarding) error {
	const writes = 20
	// Like a relay, a node that cannot load forwards clients and knows nothing of the log.
	f.via.Stop()
	defer f.Fabric.Add(fabric.Rule{From: f.via.ID, To: mems3.Host, Effect: fabric.Refuse})()
	f.via.Start()
	time.Sleep(lease)

	c, backup := f.connect(), f.Etcd.Backup()
	for range writes {
		c.Get("INCR n")
	}
	c.Get("CLIENT SETNAME app") // renews the token
	f.primary.Kill()
	f.other.Kill()
	time.Sleep(settle)
	rollBack(f.Etcd, backup)
	for range 5 * writes { // the relay's watches continue at the revision that they had reached
		if _, err := f.Admin.Etcd.Put(f.t.Context(), "/unrelated", ""); err != nil {
			return err
		}
	}
	f.other.Start()
	c.Send("INCR n")
	if reply, _ := c.R.ReadString('\n'); reply != "" {
		return fmt.Errorf("%w: increment %d returned %q", resumption.ErrViolated, writes+1, reply)
	}
	return nil
}

// expiredRecord has a client that reads nothing for two generations of records. The reply to its write, and all later
// tokens, are stuck behind the replies to its reads.
func expiredRecord(f *forwarding) error {
	const reads = 20
	f.mustDo(f.primary, "SET", "k", strings.Repeat("v", 100_000))
	c := f.connect("PING")
	c.Send(strings.Repeat("GET k\r\n", reads) + "INCR n")
	time.Sleep(3 * time.Minute)
	f.crashFor(f.other, f.via)
	if replies, _ := c.R.ReadString(':'); strings.HasSuffix(replies, ":") {
		if reply, _ := c.R.ReadString('\r'); reply != "1\r" {
			return fmt.Errorf("%w: the only increment returned %q", resumption.ErrViolated, reply)
		}
	}
	return nil
}

// linkStage implements resumption.Stage.
type linkStage struct {
	f     *forwarding
	heals []func()
}

func (s *linkStage) DialRelay(ctx context.Context) (net.Conn, error) {
	return s.f.Admin.Network.DialContext(ctx, "tcp", s.f.via.PrimaryAddr)
}

func (s *linkStage) DialPrimary(ctx context.Context) (net.Conn, error) {
	return s.f.Admin.Network.DialContext(ctx, "tcp", s.f.primary.Addr)
}

func (s *linkStage) add(from, to *Node, r fabric.Rule) {
	r.From, r.To = from.ID, to.ID
	s.heals = append(s.heals, s.f.Fabric.Add(r))
}

func (s *linkStage) HoldRequests() { s.add(s.f.via, s.f.primary, fabric.Rule{Effect: fabric.Hold}) }
func (s *linkStage) HoldReplies()  { s.add(s.f.primary, s.f.via, fabric.Rule{Effect: fabric.Hold}) }
func (s *linkStage) SlowReplies()  { s.add(s.f.primary, s.f.via, fabric.Rule{Delay: time.Second / 4}) }
func (s *linkStage) BreakAtRelay() { s.f.via.last.Network.Reset(s.f.primary.Addr, false) }

func (s *linkStage) Break() {
	s.f.via.last.Network.Reset(s.f.primary.Addr, true)
	for _, heal := range s.heals {
		heal()
	}
}
