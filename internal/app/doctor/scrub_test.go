package doctor

import (
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/internal/etcd/etcdhash"
	"github.com/redoubtdb/redoubt/internal/storage/damage"
	"github.com/redoubtdb/redoubt/internal/storage/region/mirror"
	"github.com/redoubtdb/redoubt/internal/storage/scrub"
)

func TestScrubFindings(t *testing.T) {
	now := time.Now()
	for _, c := range []struct {
		status scrub.Status
		want   Level
	}{
		{scrub.Status{Verified: now}, OK},
		{scrub.Status{Verified: now, Error: "denied"}, Warning},
		{scrub.Status{Verified: now.Add(-3 * day)}, Warning},
		{scrub.Status{Verified: now, Damage: []damage.Finding{{}}}, Warning},
		{scrub.Status{Verified: now, Damage: []damage.Finding{{Critical: true}}}, Problem},
	} {
		var r Report
		c.status.Interval = day
		if (Scrub{Status: c.status, Now: now}).Judge(&r); len(r) != 1 || r[0].Level != c.want {
			t.Errorf("%+v: %v, want %s", c.status, r, c.want)
		}
	}
}

func TestFailingMirrorIsAProblem(t *testing.T) {
	var r Report
	now := time.Now()
	for _, m := range []mirror.Status{{Reported: now}, {Reported: now, Error: "denied"}, {Reported: now.Add(-time.Hour)}} {
		checkMirror(&r, m, now)
	}
	if len(r) != 2 || r[0].Level != Problem || r[1].Level != Warning {
		t.Error(r)
	}
}

func TestOnlyScrubbedDamageIsHistory(t *testing.T) {
	s := scrub.Status{Damage: []damage.Finding{{First: 2, Last: 319}}}
	for object, want := range map[string]bool{"s3://b/0002-0319-7.seg": true, "s3://b/0320-0321-7.seg": false, "s3://b/segments/": false} {
		if onlyHistory(s, object) != want {
			t.Errorf("%s: want %t", object, want)
		}
	}
}

func TestDifferingEtcdMembersAreAProblem(t *testing.T) {
	var r Report
	if (Etcd{Hashes: etcdhash.ErrDiffer, Members: []Member{{}}}).Judge(&r); r[0].Level != Problem || r[0].Do != etcdhash.Remedy {
		t.Error(r)
	}
}

func TestUnreadableObjectIsNotCalledDamaged(t *testing.T) {
	for critical, want := range map[bool]Level{false: Warning, true: Problem} {
		var r Report
		Scrub{Status: scrub.Status{Damage: []damage.Finding{{Unreadable: true, Critical: critical}}}}.Judge(&r)
		if len(r) != 1 || r[0].Level != want || !strings.Contains(r[0].Do, checkUnreadable) || strings.Contains(r[0].Do, "Do not restart") != critical {
			t.Errorf("critical %t: %v", critical, r)
		}
	}
}
