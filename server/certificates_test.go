package server

import (
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/internal/crypto/pki"
	"github.com/redoubtdb/redoubt/internal/sys/wallclock"
	"github.com/redoubtdb/redoubt/server/clockvote"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/servertest"
	"github.com/redoubtdb/redoubt/server/setup"
	"github.com/redoubtdb/redoubt/test/clocktest"
)

// wantRenewed checks whether all certificates are dated by the true time of now.
func wantRenewed(t *testing.T, dir home.Dir, name string, want bool, issued time.Time) {
	t.Helper()
	if want {
		issued = time.Now()
	}
	for _, file := range []string{home.ServerCert, home.PeerCert, home.ControlCert, home.HostCert} {
		pair, err := dir.KeyPair(file)
		must(t, err)
		if pair.Leaf.NotAfter.Sub(issued.Add(pki.Life)).Abs() > time.Hour {
			t.Errorf("%s: %s expires at %v", name, file, pair.Leaf.NotAfter)
		}
	}
}

func TestCertificatesRenewThemselves(t *testing.T) {
	const year = 365 * 24 * time.Hour
	for name, c := range map[string]struct {
		days    int
		clock   *wallclock.Clock
		renewed bool
	}{
		"not due":                {50, nil, false},
		"due":                    {61, nil, true},
		"expired":                {400, nil, true},
		"unchecked":              {10, clocktest.New(year).Clock, false},
		"a year ahead":           {61, clocktest.New(year).Ask(2), false},
		"a year behind":          {10, clocktest.New(-year).Ask(2), false},
		"outvoted until the end": {90, clocktest.New(year).Ask(2), true},
		"future, confirmed":      {-365, clocktest.New(0).Ask(1), true},
		"future, no witness":     {-365, nil, false},
	} {
		issued := time.Now().AddDate(0, 0, -c.days)
		dir, state, cas := servertest.NewHome(t, issued)
		s := &supervisor{dir: dir, secrets: home.Secrets{Authorities: cas}, renewed: time.Now().Add(-time.Hour), witnesses: clockvote.Witnesses{Clock: c.clock}}
		s.saved.Store(&state)
		must(t, s.renew(false))
		wantRenewed(t, dir, name, c.renewed, issued)
	}
}

func TestExpiredCertificatesAreRenewedAtStartAfterAVote(t *testing.T) {
	issued := time.Now().AddDate(0, 0, -400)
	dir, state, cas := servertest.NewHome(t, issued)
	must(t, setup.Run(t.Context(), dir, setup.Request{}, servertest.Quiet))
	wantRenewed(t, dir, "before the vote", false, issued)
	s := &supervisor{dir: dir, secrets: home.Secrets{Authorities: cas}}
	s.saved.Store(&state)
	s.witnesses = clockvote.Witnesses{Clock: wallclock.New(nil, 0), State: s.state, Bucket: clockvote.BucketWitness{Bucket: servertest.BucketAhead(t, 0)}, BucketClock: new(clockvote.BucketClock)}
	must(t, s.renewAtStart(t.Context()))
	wantRenewed(t, dir, "after it", true, issued)
}
