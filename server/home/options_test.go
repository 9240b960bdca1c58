package home

import (
	"strings"
	"testing"
)

func TestUnportableOptions(t *testing.T) {
	own := Shared{Store: "s3://east/prod", StoreEndpoint: "http://east"}
	for _, c := range []struct {
		name, value           string
		fromBucket, elsewhere bool // whether each kind of rebuild drops it
	}{
		{"segment-age", "1s", false, false},
		{"audit-log", "stderr", false, false},
		{"audit-log", "/var/log/audit", true, true},
		{"oidc-file", "/etc/oidc.yaml", true, true},
		{"audit-store", "s3://audit/prod", false, true},
		{"audit-lock-days", "7", false, true},
		{MirrorStore + "west", "s3://west/prod?endpoint=http://east", false, true},
		{MirrorStore + "west", "s3://east/prod?endpoint=http://west", false, true},
		{MirrorStore + "own", "s3://east/prod/?endpoint=http://east&path-style", true, true},
	} {
		o := Amendments{Settings: map[string]string{c.name: c.value}}.Options()
		for fromMirrors, want := range map[bool]bool{false: c.fromBucket, true: c.elsewhere} {
			if got := strings.Join(o.Unportable(own, fromMirrors), ","); (got == c.name) != want {
				t.Errorf("%s=%s, from mirrors: %v: dropped %q", c.name, c.value, fromMirrors, got)
			}
		}
	}
}
