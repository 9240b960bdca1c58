package controlapi

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/redoubtdb/redoubt/server/home"
)

func TestInstallationURLNeverLeadsToTheOtherRegion(t *testing.T) {
	for _, c := range []struct {
		file    string
		options home.Options
		host    string
	}{
		{"host-grace: 1m", "", "db.internal"},
		{"mirror-store: east=s3://east", "", "10.1.0.1"},
		{"host-grace: 1m", home.MirrorStore + "east=s3://east", "10.1.0.1"},
	} {
		var s home.State
		s.Self.Address, s.Shared.EndpointAddress, s.Shared.Options = "10.1.0.1", "db.internal", c.options
		s.Settings.APIPort, s.Settings.ControlConfig = 8443, filepath.Join(t.TempDir(), "control.yaml")
		if err := os.WriteFile(s.Settings.ControlConfig, []byte(c.file), 0o600); err != nil {
			t.Fatal(err)
		}
		if got := InstallationURL(s); got != "https://"+c.host+":8443" {
			t.Errorf("%+v: %s", c, got)
		}
	}
}
