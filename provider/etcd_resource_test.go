package provider

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/hashicorp/terraform-plugin-testing/helper/resource"
	"github.com/hashicorp/terraform-plugin-testing/plancheck"

	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestEtcdClusterLifecycle(t *testing.T) {
	t.Parallel()
	testenv.Extended(t)
	c := startControl(t)
	admin, err := c.tokens.Create(t.Context(), "the test", wire.NewToken{Role: wire.Admin})
	if err != nil {
		t.Fatal(err)
	}
	url := stores.StartEtcd(t, 1, stores.EtcdOptions{}).Endpoints()[0]
	config := func(label, name, url string, draining bool) string {
		return fmt.Sprintf("resource \"redoubt_etcd_cluster\" %q {\nname = %q\nendpoints = [%q]\ndraining = %v\n}\n", label, name, url, draining)
	}
	const address = "redoubt_etcd_cluster.it"
	usual := config("it", "second", url, false)
	c.steps(t,
		resource.TestStep{Config: usual, ExpectError: words("admin")},
		resource.TestStep{PreConfig: func() { c.env[envToken] = string(admin.Secret) }, Config: config("it", "second", "no URL", false), ExpectError: words("is not a URL")},
		resource.TestStep{Config: usual},
		resource.TestStep{ResourceName: address, ImportState: true, ImportStateVerify: true},
		resource.TestStep{Config: usual + config("again", "second", url+"/", false), ExpectError: words("already registered with other endpoints")},
		resource.TestStep{Config: config("it", "second", url+"/", true), ConfigPlanChecks: action(address, plancheck.ResourceActionUpdate)},
		// The same etcd cluster can take another name only if the first was unregistered.
		resource.TestStep{Config: config("it", "renamed", url, false), ConfigPlanChecks: action(address, plancheck.ResourceActionReplace)},
	)
}

func TestDrainThatCannotFinish(t *testing.T) {
	managed := map[string]bool{"shop": true}
	for want, e := range map[string]wire.EtcdCluster{
		"was canceled":            {Shards: []wire.EtcdShard{{Cluster: "shop", Shard: 1}}},
		"shard 2 of cluster helm": {Draining: true, Shards: []wire.EtcdShard{{Cluster: "shop", Shard: 1}, {Cluster: "helm", Shard: 2}}},
	} {
		if err := checkDrain(&e, managed); !errors.Is(err, errDrainStuck) || !strings.Contains(err.Error(), want) {
			t.Errorf("want %q, got %v", want, err)
		}
	}
}
