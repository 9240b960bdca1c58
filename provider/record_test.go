package provider

import (
	"testing"

	"github.com/hashicorp/terraform-plugin-testing/helper/resource"
	"github.com/hashicorp/terraform-plugin-testing/plancheck"

	"github.com/redoubtdb/redoubt/control/spec"
)

// TestRecords: what is wrong with an ACL or a parameter group is said by name, and one
// that is gone is made again.
func TestRecords(t *testing.T) {
	t.Parallel()
	c := startControl(t)
	if _, err := c.client.ACLs.Create(t.Context(), spec.ACL{Name: "taken", Tags: map[string]string{"by": "somebody else"}}); err != nil {
		t.Fatal(err)
	}
	c.make(t, c.client, spec.ParameterGroup{Name: "taken", Description: "somebody else's"})
	const acl, group = `resource "redoubt_acl" "a" { name = "a" }`, `resource "redoubt_parameter_group" "g" { name = "g" }`
	c.steps(t,
		resource.TestStep{Config: `resource "redoubt_acl" "a" { name = "A" }`, PlanOnly: true, ExpectError: words("Error: Invalid ACL")},
		resource.TestStep{Config: `resource "redoubt_parameter_group" "g" { name = "G" }`, PlanOnly: true, ExpectError: words("Error: Invalid parameter group")},
		resource.TestStep{Config: `resource "redoubt_acl" "a" { name = "taken" }`, ExpectError: words("Error: ACL taken was not created")},
		resource.TestStep{Config: `resource "redoubt_parameter_group" "g" { name = "taken" }`, ExpectError: words("Error: Parameter group taken was not created")},
		resource.TestStep{Config: acl + "\n" + group},
		resource.TestStep{
			PreConfig: func() {
				_, err := c.client.ACLs.Delete(t.Context(), "a")
				if err == nil {
					_, err = c.client.ParameterGroups.Delete(t.Context(), "g")
				}
				if err != nil {
					t.Error(err)
				}
			},
			Config: acl + "\n" + group,
			ConfigPlanChecks: resource.ConfigPlanChecks{PreApply: []plancheck.PlanCheck{
				plancheck.ExpectResourceAction("redoubt_acl.a", plancheck.ResourceActionCreate),
				plancheck.ExpectResourceAction("redoubt_parameter_group.g", plancheck.ResourceActionCreate),
			}},
		},
	)
}
