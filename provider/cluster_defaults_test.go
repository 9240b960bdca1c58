package provider

import (
	"os"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/control/api"
	"github.com/redoubtdb/redoubt/control/spec"
)

// The example for `redoubt server` and two more clusters get the installation's defaults, and no plan shows them.
func TestDefaultsLeaveThePlanEmpty(t *testing.T) {
	t.Parallel()
	c := startControlWith(t, hosts{}, api.Access{DefaultKMSKeyARN: "file:/default", DefaultsVersion: spec.DefaultsV2})
	w := c.newWorkspace(t, "")
	example, err := os.ReadFile("../terraform/examples/server/main.tf")
	if err != nil {
		t.Fatal(err)
	}
	w.write("main.tf", string(example)+`
		resource "redoubt_cluster" "more" {
			for_each          = { unset = null, plain = false }
			name              = each.key
			encrypt_snapshots = each.value
			node_memory       = "64MiB"
			acl_name          = "open-access"
		}`)
	w.env = append(w.env, "TF_VAR_password=only for this test")
	w.must("init", "-no-color")
	if out := w.apply(); !strings.Contains(out, `"rediss://app@127.0.0.1:`) {
		t.Errorf("the example prints no URL:\n%s", out)
	}
	w.empty()
	for name, encrypts := range map[string]bool{"orders": true, "unset": true, "plain": false} {
		r, err := c.client.Clusters.Get(t.Context(), name)
		if err != nil || !r.Spec.TLSEnabled || r.Spec.Heritage() != (spec.Heritage{DefaultsVersion: spec.DefaultsV2, EncryptSnapshots: encrypts}) {
			t.Fatalf("%s: %+v, %v", name, r, err)
		}
		if _, err := c.client.Clusters.Patch(t.Context(), name, r.Version, map[string]any{spec.FieldDefaultsVersion: spec.DefaultsV1}); err != nil {
			t.Fatal(err)
		}
	}
	w.empty()
}
