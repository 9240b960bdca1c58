package token

import (
	"errors"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/redoubtdb/redoubt/control/etcdtest"
	"github.com/redoubtdb/redoubt/control/wire"
)

const day = 24 * time.Hour

// clocked is a store whose time the test sets.
type clocked struct {
	*Store
	t  *testing.T
	at time.Time
}

func newClocked(t *testing.T) *clocked {
	c := &clocked{Store: Open(etcdtest.Client(t)), t: t, at: time.Now().Truncate(time.Second)}
	c.now = func() time.Time { return c.at }
	return c
}

// issue creates a token as the API does.
func (c *clocked) issue(n wire.NewToken) *wire.CreatedToken {
	c.t.Helper()
	n.Role = wire.Read
	n.Default(c.at)
	made, err := c.Create(c.t.Context(), "me", n)
	if err != nil {
		c.t.Fatal(err)
	}
	return made
}

func (c *clocked) use(made *wire.CreatedToken) error {
	_, err := c.Authenticate(c.t.Context(), string(made.Secret))
	return err
}

func (c *clocked) revision(made *wire.CreatedToken) int64 {
	c.t.Helper()
	resp, err := c.etcd.Get(c.t.Context(), prefix+made.ID)
	if err != nil {
		c.t.Fatal(err)
	}
	return resp.Kvs[0].ModRevision
}

func TestDefaultTokenExpiresOnlyWhenUnused(t *testing.T) {
	c := newClocked(t)
	used, scoped, unused := c.issue(wire.NewToken{}), c.issue(wire.NewToken{Clusters: wire.Scope{"shop"}}), c.issue(wire.NewToken{})
	fixed, never := c.issue(wire.NewToken{Expires: c.at.Add(90 * day)}), c.issue(wire.NewToken{NeverExpires: true})
	for round := range 5 {
		c.at = c.at.Add(90*day - time.Second)
		if err := errors.Join(c.use(used), c.use(scoped), c.use(never)); err != nil {
			t.Fatalf("round %d: %v", round, err)
		}
		if err := c.use(fixed); (err == nil) != (round == 0) {
			t.Errorf("an explicit expiry in round %d: %v", round, err)
		}
	}
	c.at = c.at.Add(90 * day)
	for _, made := range []*wire.CreatedToken{used, unused, used} { // a refused request is not a use
		if err := c.use(made); !errors.Is(err, ErrInvalid) || !strings.Contains(err.Error(), "90 days without use") {
			t.Errorf("after 90 days without use: %v", err)
		}
	}
	if err := c.use(never); err != nil {
		t.Error(err)
	}
}

func TestUseIsWrittenOncePerHour(t *testing.T) {
	c := newClocked(t)
	made := c.issue(wire.NewToken{})
	revisions := map[int64]bool{}
	for range 15 {
		c.at = c.at.Add(10 * time.Minute)
		if err := c.use(made); err != nil {
			t.Fatal(err)
		}
		revisions[c.revision(made)] = true
	}
	if len(revisions) != 3 {
		t.Errorf("%d revisions in 150 minutes, want 3", len(revisions))
	}
}

func TestRenewalDoesNotUndoRevocation(t *testing.T) {
	c := newClocked(t)
	made := c.issue(wire.NewToken{})
	// Authenticate reads the clock between its read and its write.
	c.now = func() time.Time {
		_ = c.Revoke(t.Context(), made.ID) // the second time it is gone
		return c.at.Add(day)
	}
	if err := c.use(made); err != nil {
		t.Fatal(err)
	}
	if all, err := c.List(t.Context()); err != nil || len(all) > 0 {
		t.Errorf("after the revocation: %+v, %v", all, err)
	}
}

func TestMetricsListValidTokens(t *testing.T) {
	c, m, registry := newClocked(t), NewMetrics(), prometheus.NewRegistry()
	registry.MustRegister(m.expires)
	expiries := func() map[string]float64 {
		err := m.Update(t.Context(), c.Store)
		families, gatherErr := registry.Gather()
		if err = errors.Join(err, gatherErr); err != nil {
			t.Fatal(err)
		}
		all := map[string]float64{}
		for _, series := range families[0].GetMetric() {
			all[series.GetLabel()[1].GetValue()] = series.GetGauge().GetValue()
		}
		return all
	}
	short, revoked, never := c.issue(wire.NewToken{Expires: c.at.Add(day)}), c.issue(wire.NewToken{}), c.issue(wire.NewToken{NeverExpires: true})
	if got := expiries(); len(got) != 3 || got[short.ID] != float64(short.Expires.Unix()) {
		t.Errorf("at first: %v", got)
	}
	c.at = c.at.Add(day)
	if err := c.Revoke(t.Context(), revoked.ID); err != nil {
		t.Fatal(err)
	}
	if got := expiries(); len(got) != 1 || !math.IsInf(got[never.ID], 1) {
		t.Errorf("after an expiry and a revocation: %v", got)
	}
}
