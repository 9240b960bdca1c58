package setup

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/s3segments"
	"github.com/redoubtdb/redoubt/server/founding"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/roster"
	"github.com/redoubtdb/redoubt/server/servertest"
	"github.com/redoubtdb/redoubt/test/stores"
)

func TestRestartKeepsTheIdentity(t *testing.T) {
	dir, state, _ := servertest.NewHome(t, time.Now())
	for _, r := range []Request{
		{Self: roster.Machine{Name: "b"}},
		{Self: roster.Machine{Address: "192.0.2.1"}},
		{Init: true, Shared: home.Shared{Store: "s3://bucket/other"}},
		{Join: state.Self.ServerAddr(), Token: roster.Token{CA: "another"}},
	} {
		if err := Run(t.Context(), dir, r, servertest.Quiet); !roster.IsRefusal(err) {
			t.Errorf("%+v: got %v", r, err)
		}
	}
	must(t, Run(t.Context(), dir, Request{Settings: home.Settings{Memory: 1 << 30}}, servertest.Quiet))
	must(t, Run(t.Context(), dir, Request{Init: true, Shared: state.Shared}, servertest.Quiet))
	if got, err := dir.Load(); err != nil || got.Self != state.Self || got.Settings.Memory != 1<<30 {
		t.Errorf("got %+v, %v", got, err)
	}
}

func TestCheckFounding(t *testing.T) {
	own, other := &founding.Record{Founder: roster.Machine{ID: "me"}}, &founding.Record{Founder: roster.Machine{ID: "other"}}
	for _, c := range []struct {
		latest                   *founding.Record
		rebuild, resume, refused bool
	}{
		{}, {rebuild: true, refused: true},
		{latest: own, resume: true}, {latest: own, rebuild: true, resume: true},
		{latest: other, refused: true}, {latest: other, rebuild: true},
	} {
		if resume, err := checkFounding(c.latest, "me", "s3://bucket", c.rebuild); resume != c.resume || roster.IsRefusal(err) != c.refused {
			t.Errorf("%+v: got %v, %v", c, resume, err)
		}
	}
}

func TestOneMachineClaimsAGeneration(t *testing.T) {
	s3 := stores.StartVersityGW(t)
	bucket, err := founding.Open(t.Context(), s3segments.Config{URL: s3.URL("prod"), Endpoint: s3.Endpoint, Region: s3.Region, PathStyle: true, AccessKey: s3.AccessKey, SecretKey: s3.SecretKey})
	must(t, err)
	defer bucket.Close()
	_, err = bucket.Claim(t.Context(), founding.Record{}, roster.Machine{Name: "a"})
	must(t, err)
	if _, err := bucket.Claim(t.Context(), founding.Record{}, roster.Machine{Name: "b"}); !roster.IsRefusal(err) {
		t.Errorf("the second claim: %v", err)
	}
	if r, err := bucket.Latest(t.Context()); err != nil || r.Founder.Name != "a" {
		t.Errorf("got %+v, %v", r, err)
	}
}

func TestChooseAddress(t *testing.T) {
	for text, want := range map[string]string{
		"127.0.0.1 fe80::1 10.0.0.1 192.0.2.1 2001:db8::1": "10.0.0.1",
		"192.0.2.1 2001:db8::1":                            "192.0.2.1",
		"::1 2001:db8::1":                                  "2001:db8::1",
		"10.0.0.1 172.17.0.1":                              "",
		"127.0.0.1":                                        "",
	} {
		var all []netip.Addr
		for a := range strings.FieldsSeq(text) {
			all = append(all, netip.MustParseAddr(a))
		}
		if got, err := chooseAddress(all); got != want || (err != nil) != (want == "") {
			t.Errorf("%s: got %q, %v", text, got, err)
		}
	}
}
