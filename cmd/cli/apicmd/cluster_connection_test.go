package apicmd

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/control/spec"
)

func TestCAReplacesOnlyCertificates(t *testing.T) {
	const ca = "-----BEGIN CERTIFICATE-----\nAA==\n-----END CERTIFICATE-----\n"
	path := filepath.Join(t.TempDir(), "file")
	for before, replaced := range map[string]bool{"": true, ca + ca: true, "0123abcd\n": false, ca + strings.ReplaceAll(ca, "CERTIFICATE", "PRIVATE KEY"): false} {
		if err := os.WriteFile(path, []byte(before), 0o600); err != nil {
			t.Fatal(err)
		}
		err := saveCA(path, []byte(ca))
		if after, _ := os.ReadFile(path); (err == nil) != replaced || (string(after) == before) == replaced {
			t.Errorf("%q became %q: %v", before, after, err)
		}
	}
}

func TestEffectiveUsers(t *testing.T) {
	r := &spec.RegionStatus{Inherited: []string{"num_shards", "users/bob", "users/carol", "users/shop"}, RemovedUsers: []string{"bob"}}
	if got := strings.Join(effectiveUsers([]string{"bob", "shop"}, r), " "); got != "shop carol" {
		t.Error(got)
	}
}
