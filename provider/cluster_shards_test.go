package provider

import (
	"testing"

	"github.com/hashicorp/terraform-plugin-testing/helper/resource"
	"github.com/hashicorp/terraform-plugin-testing/knownvalue"
	"github.com/hashicorp/terraform-plugin-testing/plancheck"
	"github.com/hashicorp/terraform-plugin-testing/statecheck"
	"github.com/hashicorp/terraform-plugin-testing/tfjsonpath"
)

func hasShards(n int, mode string) []statecheck.StateCheck {
	return []statecheck.StateCheck{value(main, "shards", knownvalue.ListSizeExact(n)), value(main, "cluster_mode", knownvalue.StringExact(mode))}
}

func TestShardsChangeInPlace(t *testing.T) {
	t.Parallel()
	shardsUnknown := plancheck.ExpectUnknownValue(main, tfjsonpath.New("shards"))
	startControl(t).steps(t,
		resource.TestStep{Config: lastingCluster(""), ConfigStateChecks: hasShards(1, "disabled")},
		resource.TestStep{Config: lastingCluster(`cluster_mode = "enabled"`), ConfigStateChecks: hasShards(1, "enabled"), ConfigPlanChecks: changes(shardsUnknown,
			plancheck.ExpectKnownValue(main, tfjsonpath.New("cluster_endpoint"), endpointOf("db.test", 6379)),
			plancheck.ExpectKnownValue(main, tfjsonpath.New("reader_endpoint"), knownvalue.ListSizeExact(0)))},
		resource.TestStep{Config: lastingCluster("num_shards = 3"), ConfigPlanChecks: changes(shardsUnknown, consumerStays), ConfigStateChecks: hasShards(3, "enabled")},
		resource.TestStep{ResourceName: main, ImportState: true, ImportStateId: "main", ImportStateVerify: true, ImportStateVerifyIgnore: []string{"port"}},
		resource.TestStep{Config: lastingCluster(""), ConfigPlanChecks: changes(shardsUnknown, consumerStays), ConfigStateChecks: hasShards(1, "enabled")},
		resource.TestStep{Config: lastingCluster(`cluster_mode = "disabled"`), PlanOnly: true, ExpectError: words("Changing `cluster_mode` replaces the cluster")},
		resource.TestStep{Config: lastingCluster("cluster_mode = \"disabled\"\nprevent_data_loss = false"),
			ConfigPlanChecks: action(main, plancheck.ResourceActionReplace), ConfigStateChecks: hasShards(1, "disabled")},
		resource.TestStep{Config: lastingCluster("num_shards = terraform_data.shards.output") + "\n" + `resource "terraform_data" "shards" { input = 2 }`,
			ConfigPlanChecks:  changes(shardsUnknown, readersUnknown, plancheck.ExpectUnknownValue(main, tfjsonpath.New("cluster_mode"))),
			ConfigStateChecks: hasShards(2, "enabled")},
	)
}

// Without relays the endpoint is a node's own address, and resharding may remove that node.
func TestShardsWithoutRelays(t *testing.T) {
	t.Parallel()
	startControl(t).steps(t,
		resource.TestStep{Config: cluster("num_shards = 3"), ConfigStateChecks: hasShards(3, "enabled")},
		resource.TestStep{Config: cluster("num_shards = 2"), ConfigPlanChecks: changes(endpointUnknown)},
	)
}
