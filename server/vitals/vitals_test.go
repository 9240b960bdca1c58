package vitals

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/control/health"
	"github.com/redoubtdb/redoubt/server/roster"
)

func TestReadinessIsTimed(t *testing.T) {
	var m readinessMeter
	now := time.Now()
	for i, c := range []struct {
		status roster.Status
		want   health.Readiness
	}{
		{roster.Status{Problem: "starting"}, health.Readiness{NotReadyFor: 1}},
		{roster.Status{Quorum: true, Problem: "waiting"}, health.Readiness{QuorumFor: 1, NotReadyFor: 2}},
		{roster.Status{Quorum: true}, health.Readiness{QuorumFor: 2}},
		{roster.Status{Problem: "no quorum"}, health.Readiness{NotReadyFor: 1}},
		{roster.Status{Quorum: true}, health.Readiness{QuorumFor: 1}},
	} {
		m.note(c.status, now)
		if now = now.Add(1); *m.report(now) != c.want {
			t.Errorf("step %d: %+v", i, m.report(now))
		}
	}
}

func TestLifecycleRulesAreReadHourlyUntilOneIsHarmful(t *testing.T) {
	var w lifecycleWatch
	start, rule, denied := time.Now(), []string{"expire"}, errors.New("denied")
	for i, c := range []struct {
		at    time.Duration
		rules []string
		err   error
		want  []string
	}{
		{0, nil, denied, nil},
		{time.Minute, rule, nil, nil},
		{time.Hour, rule, nil, rule},
		{time.Hour + 1, nil, denied, rule},
		{time.Hour + 2, nil, nil, nil},
		{time.Hour + 3, rule, nil, nil},
	} {
		w.read = func(context.Context, string) ([]string, error) { return c.rules, c.err }
		if got := w.observe(t.Context(), []string{"shop"}, start.Add(c.at)); !slices.Equal(got["shop"], c.want) {
			t.Errorf("step %d: %v", i, got)
		}
	}
}

func TestSyncTailFollowsTheAlert(t *testing.T) {
	// Each minute has 1,000 calls. Some take over 32 ms or 64 ms, until the disk recovers.
	for _, c := range []struct {
		over32, over64, recovers int
		want                     time.Duration
	}{
		{9, 9, 20, 0},
		{11, 11, 20, 18 * time.Minute},
		{20, 0, 20, 0},
		{30, 0, 20, 18 * time.Minute},
		{500, 500, 15, 0},
	} {
		var tail syncTail
		var got time.Duration
		for i, start := 1, time.Now(); i <= 20; i++ {
			bad := min(i, c.recovers)
			page := fmt.Sprintf("\n%[1]s_bucket{le=\"0.032\"} %[2]d\n%[1]s_bucket{le=\"0.064\"} %[3]d\n%[1]s_count %[4]d\n", syncHistogram, 1000*i-bad*c.over32, 1000*i-bad*c.over64, 1000*i)
			got = tail.observe(page, start.Add(time.Duration(i)*time.Minute))
		}
		if got != c.want {
			t.Errorf("%+v: %v", c, got)
		}
	}
}
