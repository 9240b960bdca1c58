package provider

import (
	"fmt"
	"strings"
	"testing"

	"github.com/hashicorp/terraform-plugin-testing/helper/resource"
	"github.com/hashicorp/terraform-plugin-testing/plancheck"
	"github.com/hashicorp/terraform-plugin-testing/terraform"
	"github.com/hashicorp/terraform-plugin-testing/tfjsonpath"

	"github.com/redoubtdb/redoubt/control/api"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/token"
	"github.com/redoubtdb/redoubt/test/oidcstub"
)

// A job without a stored secret, whose scope is one cluster, looks after that cluster's keys.
func TestKeysByAJobsIdentity(t *testing.T) {
	issuer := oidcstub.Start(t)
	ids, err := token.ReadIdentities(issuer.File(`name: ci, subject: job, role: operate, clusters: [main]`))
	if err != nil {
		t.Fatal(err)
	}
	c := startControlWith(t, hosts{}, api.Access{Identities: ids, DefaultKMSKeyARN: "file:/default"})
	issuer.AsGitHub("job")
	c.env[envToken] = ""
	c.env[envGitHubAudience] = oidcstub.Audience
	stored := func(want string) resource.TestCheckFunc {
		return func(*terraform.State) error {
			r, err := c.store.Clusters.Get(t.Context(), "main")
			if err == nil && strings.TrimSpace(fmt.Sprintln(r.Spec.KMSKeyARN, r.Spec.EncryptSnapshots, r.Spec.CAGeneration, r.Spec.UpgradePolicy)) != want {
				err = fmt.Errorf("stored: %+v", r.Spec)
			}
			return err
		}
	}
	rotation := action(main, plancheck.ResourceActionUpdate)
	rotation.PreApply = append(rotation.PreApply, plancheck.ExpectUnknownValue(main, tfjsonpath.New("ca_certificate")))
	c.steps(t,
		resource.TestStep{Config: cluster("encrypt_snapshots = true"), Check: stored("file:/default true 0")},
		resource.TestStep{Config: cluster(`upgrade_policy = "pinned"`), Check: stored("file:/default true 0 pinned")},
		resource.TestStep{Config: cluster("kms_key_arn = \"file:/own\"\nencrypt_snapshots = false\nca_generation = 1"), ConfigPlanChecks: rotation, Check: stored("file:/own false 1 pinned")},
		resource.TestStep{Config: cluster("ca_generation = 0"), PlanOnly: true, ExpectError: words("the cluster is at 1")},
		resource.TestStep{Config: cluster(`description = "other"`), Check: stored("file:/own false 1 pinned")},
	)
}

// Each step also checks that the next plan is empty.
func TestAddedKeyEncryptsSnapshotsByDefault(t *testing.T) {
	for _, tc := range []struct {
		version         int
		arguments, want string
	}{{spec.DefaultsV2, "", "true"}, {spec.DefaultsV2, "encrypt_snapshots = false", "false"}, {spec.DefaultsV1, "", "false"}} {
		c := startControlWith(t, hosts{}, api.Access{DefaultsVersion: tc.version})
		c.steps(t,
			resource.TestStep{Config: cluster("")},
			resource.TestStep{Config: cluster("kms_key_arn = \"file:/own\"\n" + tc.arguments), Check: resource.TestCheckResourceAttr(main, "encrypt_snapshots", tc.want)},
		)
	}
}
