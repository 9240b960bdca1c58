package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/etcdfence"
	"github.com/redoubtdb/redoubt/internal/telemetry/insight"
	"github.com/redoubtdb/redoubt/node/engine"
	"github.com/redoubtdb/redoubt/relay/channel"
	"github.com/redoubtdb/redoubt/relay/observer"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// The channel lets relays in too, and every host may register one for any cluster.
func TestOnlyObserversAreAnswered(t *testing.T) {
	t.Parallel()
	n := startNode(t, nil)
	id, err := channel.NewIdentity()
	if err != nil {
		t.Fatal(err)
	}
	register := func(as func(context.Context, etcdfence.NodeInfo) (*etcdfence.Registration, error)) *etcdfence.Registration {
		reg, err := as(t.Context(), etcdfence.NodeInfo{ID: "other", Key: id.Key()})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = reg.Close() })
		return reg
	}
	var talk *insight.Conn
	connect := func(ctx context.Context) error {
		nc, err := id.Dial(ctx, n.Addr(), n.identity.Key())
		if err != nil {
			return err
		}
		t.Cleanup(func() { _ = nc.Close() })
		talk = insight.NewConn(nc)
		return channel.Pass(nc, channel.Passed{Observe: true, Client: n.Addr(), Local: n.Addr()})
	}
	ask := func() error { _, err := talk.Ask(insight.Question{Keys: true}); return err }

	register(n.shard.RegisterRelay)
	testenv.Eventually(t, testenv.Patience, "the relay to be let in", connect)
	if ask() == nil {
		t.Fatal("a relay was answered")
	}
	reg := register(n.shard.RegisterObserver)
	testenv.Eventually(t, testenv.Patience, "an observer to be answered", func(ctx context.Context) error { return errors.Join(connect(ctx), ask()) })
	_ = reg.Close()
	testenv.Eventually(t, testenv.Patience, "its connection to end with its registration", func(context.Context) error {
		if ask() == nil {
			return errors.New("it is still answered")
		}
		return nil
	})
}

// Figures alone make a node do nothing about keys, and the slow log comes without passwords.
func TestKeysAreLookedAtOnlyWhenAskedFor(t *testing.T) {
	t.Parallel()
	n := startNode(t, nil)
	c, o := commandtest.Dial(t, n.Addr()), observer.New(n.shard)
	defer o.Close()
	await := func(q insight.Question, enough func(insight.Report) bool) (a observer.Answer) {
		testenv.Eventually(t, testenv.Patience, "a report", func(ctx context.Context) error {
			c.Do("INCR", "n")
			c.Do("ACL", "SETUSER", "u", ">hunter2")
			a = o.Ask(ctx, []etcdfence.NodeInfo{n.describe()}, func(etcdfence.NodeInfo) insight.Question { return q })[0]
			if a.Err != nil || !enough(a.Report) {
				return fmt.Errorf("%+v", a)
			}
			return nil
		})
		return a
	}
	c.Do("CONFIG", "SET", "slowlog-log-slower-than", "0")
	a := await(insight.Question{}, func(r insight.Report) bool {
		return slices.ContainsFunc(r.Samples, func(s insight.Sample) bool { return s.Primary && s.Commands > 0 && s.CommitP50 > 0 && s.Keys == 1 })
	})
	if a.Keys != nil || n.engine.CountUses(nil) != nil {
		t.Error("keys are looked at unasked")
	}
	a = await(insight.Question{Keys: true}, func(r insight.Report) bool { return r.Keys != nil })
	if slow := fmt.Sprint(a.Keys.Slow); !strings.Contains(slow, "SETUSER") || strings.Contains(slow, "hunter2") {
		t.Errorf("slow log: %s", slow)
	}
}

func TestLargeKeysAreSearchedInSmallSteps(t *testing.T) {
	n := startNode(t, nil)
	c := commandtest.Dial(t, n.Addr())
	c.Do("EVAL", "for i = 1, 5000 do redis.call('SET', i, i) end", "0")
	c.Do("SELECT", "7")
	c.Do("RPUSH", "list", strings.Repeat("x", 1000), "y")
	var s engine.Search
	for s.Ended.IsZero() {
		before := s.Seen
		if n.engine.Advance(&s); s.Seen-before > 500 {
			t.Fatalf("%d keys in one step", s.Seen-before)
		}
	}
	if k := s.Keys[0]; s.Seen != 5001 || k.Name != "list" || k.DB != 7 || k.Type != "list" || k.Elements != 2 {
		t.Errorf("of %d keys the largest is %+v", s.Seen, k)
	}
}
