package reconcile

import (
	"context"
	"crypto/x509"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/internal/sys/wallclock"
	"github.com/redoubtdb/redoubt/test/bubble"
	"github.com/redoubtdb/redoubt/test/clocktest"
	"github.com/redoubtdb/redoubt/test/testenv"
)

const aYear = 365 * day

func TestDecisionsFollowTheVoteOnTheClock(t *testing.T) {
	believed := []wallclock.Verdict{wallclock.NoWitness, wallclock.Confirmed, wallclock.Disputed}
	confirmed := believed[1:2]
	daily := func(ages ...time.Duration) func(*Input) {
		return func(in *Input) {
			in.Cluster.Spec.SnapshotWindow, in.Cluster.Spec.SnapshotRetentionLimit = "11:30-12:30", 7
			for _, age := range ages {
				status := spec.SnapshotStatus{Status: spec.Available, Source: spec.Automated, CreatedAt: noon.Add(-age)}
				in.Snapshots = append(in.Snapshots, Snapshot{Name: age.String(), Status: status})
			}
		}
	}
	renew := Assign{Why: otherCertificate}
	for name, c := range map[string]struct {
		in     Input
		action Action
		with   []wallclock.Verdict
	}{
		"expired certificates":         {scene(1, secure, certificate(-day)), renew, believed},
		"future certificates":          {scene(1, secure, certificate(aYear)), renew, confirmed},
		"the same, and no node starts": {scene(1, secure, certificate(aYear), unregistered(1), unregistered(2), leader(0)), renew, confirmed},
		"the same, during a change":    {scene(1, secure, certificate(aYear), func(in *Input) { in.Cluster.Version++ }), renew, believed},
		"an old snapshot":              {scene(1, daily(0, day, aYear)), DeleteSnapshot{}, believed},
		"the snapshot window":          {scene(1, daily()), CreateSnapshot{}, believed},
		"the same, after a future one": {scene(1, daily(-aYear)), CreateSnapshot{}, believed},
	} {
		for c.in.Clock = range wallclock.Unchecked + 1 {
			actions := Decide(c.in).Actions
			if slices.ContainsFunc(actions, func(a Action) bool { return a.reason() == c.action.reason() }) != slices.Contains(c.with, c.in.Clock) {
				t.Errorf("%s, clock %v: %v", name, c.in.Clock, actions)
			}
		}
	}
}

func TestCertificateOfAFutureCAStays(t *testing.T) {
	in := scene(0, secure, certificate(aYear))
	in.Clock = wallclock.Confirmed
	if d := (decider{in: in}); d.premature(in.Assigned[0].TLS, &x509.Certificate{NotBefore: noon.Add(day)}) {
		t.Error("it is to be replaced, although its CA cannot sign")
	}
}

func TestOutvotedDriverIssuesNothing(t *testing.T) {
	d := New(Config{Clock: clocktest.New(aYear).Ask(2)})
	if _, err := d.issue(t.Context(), Input{}, nil, func() (*fleet.TLS, error) { return new(fleet.TLS), nil }); !errors.Is(err, ErrClock) {
		t.Error(err)
	}
}

func TestFinalSnapshotOutlastsAWrongClock(t *testing.T) {
	t.Parallel()
	for name, spoil := range map[string]func(*clocktest.Clock){
		"unchecked": func(c *clocktest.Clock) { c.Set(aYear) },
		"outvoted":  func(c *clocktest.Clock) { c.Set(aYear).Ask(2) },
		"disputed":  func(c *clocktest.Clock) { c.Set(aYear).Ask(0); c.Ask(1) },
	} {
		bubble.Test(t, func(t *testing.T) {
			w, clock := newWorld(t), clocktest.New(0)
			w.wallClock = clock.Ask(2)
			w.resync = time.Minute // a week is long
			_, stop := w.driveWith(worldSnapshotter{w})
			defer stop()
			w.deleteWithTemporarySnapshot()
			w.pass("deletion", 300, func() bool { return len(w.clusters) == 0 && !w.snapshots["last"].Status.ExpiresAt.IsZero() })
			time.Sleep(spec.TemporaryRetention - time.Minute)
			spoil(clock)
			time.Sleep(5 * time.Minute)
			w.pass(name+": the snapshot is kept", 1, func() bool { return w.snapshots["last"] != nil && !w.snapshots["last"].Deleting })
			clock.Set(0).Ask(2)
			w.pass(name+": its expiry", 180, func() bool { return w.snapshots["last"] == nil })
		})
	}
}

// unfitLeaderResigns: it does so only once another candidate is fit.
func unfitLeaderResigns(t *testing.T, cli *clientv3.Client) {
	var all sync.WaitGroup
	defer all.Wait()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var firstTerms, secondTerms, looks atomic.Int32
	var corrected atomic.Bool
	campaign := func(terms *atomic.Int32, fit func() bool) {
		all.Go(func() {
			_ = LeadIfFit(ctx, cli, "candidate", time.Minute, fit, func(ctx context.Context, _ Fence) error {
				terms.Add(1)
				<-ctx.Done()
				return nil
			})
		})
	}
	await := func(what string, count *atomic.Int32, least int32) {
		testenv.Eventually(t, testenv.Patience, what, func(context.Context) error {
			if count.Load() < least {
				return errors.New("not yet")
			}
			return nil
		})
	}
	campaign(&firstTerms, func() bool { return false })
	await("an unfit leader", &firstTerms, 1)
	campaign(&secondTerms, func() bool { looks.Add(1); return corrected.Load() })
	await("several checks of fitness", &looks, 4)
	if secondTerms.Load() > 0 {
		t.Error("the role has passed to another unfit candidate")
	}
	corrected.Store(true)
	await("the fit candidate's election", &secondTerms, 1)
}
