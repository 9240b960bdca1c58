package operator

import (
	"regexp"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/peer"
)

func TestDescribeRestarts(t *testing.T) {
	type outlooks = map[string]peer.Outlook
	for _, c := range []struct {
		answers    outlooks
		down, want string
	}{
		{outlooks{"a": {}, "b": {}}, "", `^Nothing restarts\.$`},
		{outlooks{"a": {}}, "b", `^Nothing restarts\. Server b is down`},
		{outlooks{"a": {Server: true, Relay: true}, "b": {Server: true}}, "", `^Servers .*: a, b\. Relays .*: a\.$`},
		{outlooks{"a": {Server: true, Nodes: true}, "b": {}}, "", `^Servers .*: a\. Clusters .*: shop\.$`},
	} {
		d := departureOfA()
		delete(d.survey.Statuses, c.down)
		effects, _ := describeRestarts(d.survey, c.answers, d.fleet)
		if got := strings.Join(effects, " "); !regexp.MustCompile(c.want).MatchString(got) {
			t.Errorf("%q does not match %s", got, c.want)
		}
	}
}

func TestDescribeOptions(t *testing.T) {
	next := home.Amendments{Settings: map[string]string{"maxclients": "5", "segment-age": "1s", "region": "x", "audit-log": "off", home.MirrorStore + "wets": ""}}
	if got := describeOptions(home.Amendments{}, next); len(got) != 2 || !strings.Contains(got[0], "5 connections") || !strings.Contains(got[1], "none named wets") {
		t.Errorf("got %q", got)
	}
	if got := describeOptions(next, next); got != nil {
		t.Errorf("without a change: %q", got)
	}
}

func TestDescribeKeyKnowsTheKeyOfInit(t *testing.T) {
	const s3, azure = "s3://data", "azblob://shopwest/data"
	saved := map[string]string{"AWS_ACCESS_KEY_ID": "old", "AWS_SECRET_ACCESS_KEY": "1", "AZURE_STORAGE_ACCOUNT": "shopwest", "AZURE_STORAGE_KEY": "1"}
	for _, c := range []struct {
		store     string
		env       map[string]string
		was, next *home.AccessKey
		want      string
	}{
		{s3, saved, nil, nil, ""},
		{s3, saved, nil, &home.AccessKey{ID: "old", Secret: "1"}, ""},
		{s3, saved, nil, &home.AccessKey{ID: "new", Secret: "2"}, "access-keys changes from old to new."},
		{s3, saved, nil, &home.AccessKey{}, "access-keys changes from old to the default."},
		{s3, saved, &home.AccessKey{}, &home.AccessKey{ID: "new", Secret: "2"}, "access-keys changes from the default to new."},
		{s3, nil, nil, &home.AccessKey{ID: "new", Secret: "2"}, "access-keys changes from the default to new."},
		{azure, saved, nil, &home.AccessKey{ID: "shopwest", Secret: "2"}, "access-keys changes to another key of shopwest."},
	} {
		in := Installation{Dir: home.Dir(t.TempDir()), State: home.State{Shared: home.Shared{Store: c.store}}}
		if err := in.Dir.SaveSecrets(home.Secrets{Env: c.env}); err != nil {
			t.Fatal(err)
		}
		if got := strings.Join(in.describeKey(c.was, c.next), " "); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}
