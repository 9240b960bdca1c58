package sim

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/control/health"
	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/telemetry/insight"
	"github.com/redoubtdb/redoubt/relay/observer"
	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/test/bubble"
	"github.com/redoubtdb/redoubt/test/sim/fabric"
	"github.com/redoubtdb/redoubt/test/sim/mems3"
)

// idleShard has one sealed write. Its primary's last check of the log is old, and the next one is not due.
type idleShard struct {
	*Shard
	primary   *Node
	observers map[string]*observer.Observer
}

func startIdleShard(t *testing.T) idleShard {
	s := Start(t, Options{Seed: 1, Nodes: 2})
	primary, _, err := s.AwaitPrimary(t.Context(), 0)
	if err != nil {
		t.Fatal(err)
	}
	direct(t, s, primary).Expect([2]string{"SET k v", "+OK"})
	time.Sleep(5 * time.Minute) // of virtual time
	for vitalsOf(t, s, primary).SinceLogCheck > 10*time.Second {
		time.Sleep(5 * time.Second)
	}
	time.Sleep(20 * time.Second)

	o := observer.NewOn(s.Fence, s.Admin.Network)
	t.Cleanup(func() { o.Close() })
	return idleShard{s, primary, map[string]*observer.Observer{Cluster: o}}
}

// gather returns the facts of a health check, and the primary's vitals in them.
func (s idleShard) gather(t *testing.T) (f *health.Facts, primary *insight.Vitals) {
	t.Helper()
	nodes, err := s.Fence.Nodes(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	f = &health.Facts{Now: time.Now()}
	c := f.Cluster(Cluster)
	for i, a := range s.observers[Cluster].Vitals(t.Context(), nodes) {
		c.Nodes = append(c.Nodes, health.Node{NodeInfo: nodes[i], Answer: a})
		if nodes[i].ID == s.primary.ID {
			primary = a.Vitals
		}
	}
	return f, primary
}

func (s idleShard) loseLog(t *testing.T) {
	t.Helper()
	var keys []string
	err := s.Admin.Store.List(t.Context(), "shards/0000/segments/", func(o s3segments.ObjectInfo) error {
		keys = append(keys, o.Key)
		return nil
	})
	if err := errors.Join(err, s.Admin.Store.Delete(t.Context(), keys...)); err != nil || len(keys) == 0 {
		t.Fatalf("deleted %v: %v", keys, err)
	}
}

func TestLogChecksAreRequestedOnlyAfterAnOutage(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		s := startIdleShard(t)
		s.loseLog(t)
		recently := time.Now().Add(-time.Second)
		for _, c := range []struct {
			name    string
			earlier wire.Condition
			checks  bool
		}{
			{"another condition", wire.Condition{Code: condition.LogGap, Since: recently}, false},
			{"another cluster's outage", wire.Condition{Code: condition.BucketUnreachable, Cluster: "other", Since: recently}, false},
			{"an outage before the last check", wire.Condition{Code: condition.BucketUnreachable, Since: recently.Add(-time.Hour)}, false},
			{"a server's outage", wire.Condition{Code: condition.BucketUnreachable, Machine: "a", Since: recently}, true},
		} {
			f, _ := s.gather(t)
			f.Previous = []wire.Condition{c.earlier}
			f.RequestLogChecks(t.Context(), s.observers)
			time.Sleep(2 * time.Second)
			if _, v := s.gather(t); (v.MissingEntries > 0) != c.checks {
				t.Fatalf("after %s, %d entries are missing by a check of %v ago", c.name, v.MissingEntries, v.SinceLogCheck)
			}
		}
	})
}

func TestRefreshedLogChecksAreCurrent(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		s := startIdleShard(t)
		refresh := func(within time.Duration) (missing int64, late []string) {
			t.Helper()
			f, v := s.gather(t)
			f.RefreshLogChecks(t.Context(), s.observers)
			if took := time.Since(f.Now); took > within {
				t.Errorf("it took %v", took)
			}
			return v.MissingEntries, f.Unmanaged[0].LateLogChecks
		}
		if missing, late := refresh(500 * time.Millisecond); missing > 0 || late != nil {
			t.Errorf("with the whole log: %d entries are missing, and %v are late", missing, late)
		}

		resume := s.Fabric.Add(fabric.Rule{To: mems3.Host, Effect: fabric.Hold})
		if _, late := refresh(4 * time.Second); !slices.Equal(late, []string{s.primary.ID}) {
			t.Errorf("while the bucket hangs: %v are late", late)
		}
		resume()
		time.Sleep(5 * time.Second)

		s.loseLog(t)
		if missing, late := refresh(500 * time.Millisecond); missing == 0 || late != nil {
			t.Errorf("without the log: %d entries are missing, and %v are late", missing, late)
		}
	})
}
