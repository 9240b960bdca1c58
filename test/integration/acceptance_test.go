package integration

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/hashicorp/terraform-plugin-framework/providerserver"
	"github.com/hashicorp/terraform-plugin-go/tfprotov6"
	"github.com/hashicorp/terraform-plugin-testing/compare"
	"github.com/hashicorp/terraform-plugin-testing/helper/resource"
	"github.com/hashicorp/terraform-plugin-testing/knownvalue"
	"github.com/hashicorp/terraform-plugin-testing/plancheck"
	"github.com/hashicorp/terraform-plugin-testing/statecheck"
	tfstate "github.com/hashicorp/terraform-plugin-testing/terraform"
	"github.com/hashicorp/terraform-plugin-testing/tfjsonpath"
	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/provider"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// acceptanceCluster is a cluster that needs no password, on hosts that serve this
// machine alone.
func acceptanceCluster(arguments string) string {
	return `resource "redoubt_cluster" "main" {
		name        = "accepted"
		node_memory = "256MiB"
		acl_name    = "open-access"
		tls_enabled = false
		` + arguments + `
	}`
}

// passesAcceptance runs the provider as Terraform's own acceptance tests do, which also
// look after each step whether the next plan is empty, on a control plane with real hosts.
func passesAcceptance(t *testing.T, platform *terraform) {
	const main = "redoubt_cluster.main"
	for _, v := range platform.env {
		name, value, _ := strings.Cut(v, "=")
		if strings.HasPrefix(name, "REDOUBT_") {
			t.Setenv(name, value)
		}
	}
	t.Setenv("TF_ACC_TERRAFORM_PATH", testenv.Tool(t, "terraform"))
	t.Setenv("TF_ACC_TEMP_DIR", t.TempDir())
	nodes := func(n int64) []statecheck.StateCheck {
		return []statecheck.StateCheck{
			statecheck.ExpectKnownValue(main, tfjsonpath.New("status"), knownvalue.StringExact("available")),
			statecheck.ExpectKnownValue(main, tfjsonpath.New("shards").AtSliceIndex(0).AtMapKey("num_nodes"), knownvalue.Int64Exact(n)),
		}
	}
	// The endpoints stay the same, whatever becomes of the nodes.
	primary, readers := statecheck.CompareValue(compare.ValuesSame()), statecheck.CompareValue(compare.ValuesSame())
	lasting := func(n int64) []statecheck.StateCheck {
		return append(nodes(n), primary.AddStateValue(main, tfjsonpath.New("cluster_endpoint")), readers.AddStateValue(main, tfjsonpath.New("reader_endpoint")))
	}
	known := plancheck.ExpectKnownValue(main, tfjsonpath.New("reader_endpoint"), knownvalue.ListSizeExact(1))
	update := resource.ConfigPlanChecks{PreApply: []plancheck.PlanCheck{plancheck.ExpectResourceAction(main, plancheck.ResourceActionUpdate), known}}
	resource.UnitTest(t, resource.TestCase{
		ProtoV6ProviderFactories: map[string]func() (tfprotov6.ProviderServer, error){
			"redoubt": providerserver.NewProtocol6WithError(provider.New("test")()),
		},
		Steps: []resource.TestStep{
			{Config: acceptanceCluster(""), ConfigStateChecks: lasting(2), Check: atEndpoint(t, main, "cluster_endpoint", func(ctx context.Context, db *redis.Client) error {
				return db.Set(ctx, "k", "v", 0).Err()
			})},
			{ResourceName: main, ImportState: true, ImportStateId: "accepted", ImportStateVerify: true, ImportStateVerifyIgnore: []string{"port"}},
			{Config: acceptanceCluster("num_replicas_per_shard = 2"), ConfigPlanChecks: update, ConfigStateChecks: lasting(3),
				Check: atEndpoint(t, main, "reader_endpoint", func(ctx context.Context, db *redis.Client) error { return db.Get(ctx, "k").Err() })},
			{
				PreConfig: func() { failsOver(t, platform, "accepted") }, Config: acceptanceCluster("num_replicas_per_shard = 2"),
				ConfigPlanChecks:  resource.ConfigPlanChecks{PreApply: []plancheck.PlanCheck{plancheck.ExpectEmptyPlan()}},
				ConfigStateChecks: lasting(3),
			},
			{Config: acceptanceCluster("num_replicas_per_shard = 0\nfinal_snapshot_name = \"accepted-last\""), ConfigPlanChecks: update, ConfigStateChecks: lasting(1)},
			{Config: acceptanceCluster("num_replicas_per_shard = 0\nfinal_snapshot_name = \"accepted-last\""), Destroy: true},
			{Config: acceptanceCluster("snapshot_name = \"accepted-last\"\nprevent_data_loss = false"), ConfigStateChecks: nodes(2),
				Check: atEndpoint(t, main, "cluster_endpoint", func(ctx context.Context, db *redis.Client) error {
					if v, err := db.Get(ctx, "k").Result(); err != nil || v != "v" {
						return fmt.Errorf("after the restore: %q, %v", v, err)
					}
					return nil
				})},
		},
	})
	_, err := platform.api.Snapshots.Delete(t.Context(), "accepted-last")
	must(t, err)
}

// failsOver hands a cluster over to another node.
func failsOver(t *testing.T, platform *terraform, cluster string) {
	op, err := platform.api.Clusters.Failover(t.Context(), cluster, wire.Failover{})
	must(t, err)
	must(t, platform.api.Wait(t.Context(), op.ID, nil))
}

// atEndpoint has a client do something at one of the endpoints that Terraform knows of.
func atEndpoint(t *testing.T, address, endpoint string, do func(ctx context.Context, db *redis.Client) error) resource.TestCheckFunc {
	return func(s *tfstate.State) error {
		at := s.RootModule().Resources[address].Primary.Attributes
		db := redis.NewClient(&redis.Options{Addr: at[endpoint+".0.address"] + ":" + at[endpoint+".0.port"]})
		defer db.Close()
		testenv.Eventually(t, soon, "an answer at the endpoint", func(ctx context.Context) error { return do(ctx, db) })
		return nil
	}
}
