package provider

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/terraform-plugin-testing/helper/resource"
	"github.com/hashicorp/terraform-plugin-testing/knownvalue"
	"github.com/hashicorp/terraform-plugin-testing/plancheck"
	"github.com/hashicorp/terraform-plugin-testing/statecheck"
	"github.com/hashicorp/terraform-plugin-testing/tfjsonpath"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// consumer is what is given a cluster's endpoints, and is changed when they are others.
const consumer = "terraform_data.consumer"

func withConsumer(cluster string) string {
	return cluster + `
		resource "terraform_data" "consumer" {
			input = {
				primary = redoubt_cluster.main.cluster_endpoint
				readers = redoubt_cluster.main.reader_endpoint
				port    = redoubt_cluster.main.port
			}
		}`
}

func lastingCluster(arguments string) string {
	return withConsumer(cluster("engine_version = \"" + lasting + "\"\n" + arguments))
}

func endpointOf(address string, port int64) knownvalue.Check {
	return knownvalue.ListExact([]knownvalue.Check{knownvalue.ObjectExact(map[string]knownvalue.Check{
		"address": knownvalue.StringExact(address), "port": knownvalue.Int64Exact(port),
	})})
}

// changes are the plan's checks of a change in place.
func changes(more ...plancheck.PlanCheck) resource.ConfigPlanChecks {
	return resource.ConfigPlanChecks{PreApply: append(more, plancheck.ExpectResourceAction(main, plancheck.ResourceActionUpdate))}
}

var (
	consumerStays   = plancheck.ExpectResourceAction(consumer, plancheck.ResourceActionNoop)
	consumerFollows = plancheck.ExpectResourceAction(consumer, plancheck.ResourceActionUpdate)
	endpointUnknown = plancheck.ExpectUnknownValue(main, tfjsonpath.New("cluster_endpoint"))
	readersUnknown  = plancheck.ExpectUnknownValue(main, tfjsonpath.New("reader_endpoint"))
)

// What depends on the endpoints has nothing to do when nodes are moved, by a change or by a
// failover.
func TestEndpointsOutliveNodes(t *testing.T) {
	testenv.Exhaustive(t)
	t.Parallel()
	c := startControl(t)
	known := []statecheck.StateCheck{value(main, "cluster_endpoint", endpointOf("db.test", 6379)), value(main, "reader_endpoint", endpointOf("db.test", 6380))}
	failsOver := func() { c.moves(t, "main", 6500) }
	larger := func(arguments string) string { return strings.Replace(lastingCluster(arguments), "1GiB", "2GiB", 1) }
	c.steps(t,
		resource.TestStep{Config: lastingCluster(""), ConfigStateChecks: known},
		resource.TestStep{PreConfig: failsOver, Config: lastingCluster(""), ConfigPlanChecks: resource.ConfigPlanChecks{PreApply: []plancheck.PlanCheck{plancheck.ExpectEmptyPlan()}}},
		resource.TestStep{Config: larger(""), ConfigPlanChecks: changes(consumerStays), ConfigStateChecks: known},
		resource.TestStep{Config: larger("num_replicas_per_shard = 2"), ConfigPlanChecks: changes(consumerStays), ConfigStateChecks: known},
		resource.TestStep{Config: larger("tags = { team = \"shop\" }\navailability_zones = [\"a\", \"b\"]"), ConfigPlanChecks: changes(consumerStays), ConfigStateChecks: known},
		resource.TestStep{
			Config: larger("") + `
				data "redoubt_cluster" "main" {
					name = redoubt_cluster.main.name
				}`,
			ConfigStateChecks: []statecheck.StateCheck{value("data.redoubt_cluster.main", "reader_endpoint", endpointOf("db.test", 6380))},
		},
		resource.TestStep{
			Config:            larger("port = 7000\nprevent_data_loss = false"),
			ConfigPlanChecks:  resource.ConfigPlanChecks{PreApply: []plancheck.PlanCheck{plancheck.ExpectResourceAction(main, plancheck.ResourceActionReplace), endpointUnknown, readersUnknown}},
			ConfigStateChecks: []statecheck.StateCheck{value(main, "cluster_endpoint", endpointOf("db.test", 7000))},
		},
	)
}

// While the hosts cannot hold an endpoint, the primary itself is the endpoint.
func TestEndpointsWithoutRelays(t *testing.T) {
	testenv.Exhaustive(t)
	t.Parallel()
	c := startControl(t)
	none := value(main, "reader_endpoint", knownvalue.ListSizeExact(0))
	c.steps(t,
		resource.TestStep{Config: withConsumer(cluster("")), ConfigStateChecks: []statecheck.StateCheck{value(main, "cluster_endpoint", endpointOf("127.0.0.1", 6379)), none}},
		resource.TestStep{Config: withConsumer(cluster(`tags = { team = "shop" }`)), ConfigPlanChecks: changes(consumerStays), ConfigStateChecks: []statecheck.StateCheck{none}},
		resource.TestStep{Config: withConsumer(cluster("num_replicas_per_shard = 2")), ConfigPlanChecks: changes(consumerFollows, endpointUnknown, readersUnknown)},
		resource.TestStep{Config: lastingCluster(""), ConfigPlanChecks: changes(consumerFollows, endpointUnknown, readersUnknown),
			ConfigStateChecks: []statecheck.StateCheck{value(main, "cluster_endpoint", endpointOf("db.test", 6379)), value(main, "reader_endpoint", endpointOf("db.test", 6380))}},
		resource.TestStep{Config: lastingCluster("num_replicas_per_shard = 2"), ConfigPlanChecks: changes(consumerStays)},
	)
}

// The state of a provider that knew of no endpoint for readers gets it by any apply, also
// by one that does not look at the cluster before.
func TestReaderEndpointOfAnOlderState(t *testing.T) {
	t.Parallel()
	state, err := os.ReadFile(filepath.Join("testdata", "released-state.json"))
	if err != nil {
		t.Fatal(err)
	}
	const show = `output "readers" {
		value = join(",", [for e in redoubt_cluster.main.reader_endpoint : "${e.address}:${e.port}"])
	}`
	for name, how := range map[string]struct {
		arguments string
		apply     []string
	}{
		"refreshed":                 {"", nil},
		"refreshed with a change":   {"num_replicas_per_shard = 2", nil},
		"unrefreshed with a change": {"num_replicas_per_shard = 2", []string{"-refresh=false"}},
		"unrefreshed, only tags":    {`tags = { team = "shop" }`, []string{"-refresh=false"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := startControl(t)
			c.set(func() { c.lasting = "1.2.0" }) // the nodes have been replaced since by what has endpoints
			c.newWorkspace(t, released("")).apply()
			w := c.newWorkspace(t, released(how.arguments)+show)
			w.write("terraform.tfstate", string(state))
			w.must(append([]string{"apply", "-auto-approve", "-no-color"}, how.apply...)...)
			if readers := w.must("output", "-raw", "readers"); readers != "db.test:6380" {
				t.Errorf("the endpoint for readers: %q", readers)
			}
			w.plansNothing("after that")
		})
	}
}
