package helm

import (
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/test/testenv"
)

const (
	bothModes  = "clusterMode.enabled=true,clusterMode.standalonePorts=true"
	reshardJob = "Job/shop-redoubt-reshard"
	keepPolicy = "helm.sh/resource-policy"
)

// sharded is the argument of --set for cluster mode.
func sharded(shards int, removed ...int) string {
	set := fmt.Sprint("clusterMode.enabled=true,clusterMode.standalonePorts=false,clusterMode.shards=", shards)
	for i, number := range removed {
		set += fmt.Sprintf(",clusterMode.removedShards[%d]=%d", i, number)
	}
	return set
}

// upgrade renders the release while the Deployments of running exist and are ready. exits has the termination
// messages of pods, by the key of their Deployment.
func upgrade(t *testing.T, running objects, exits map[string]string, args ...string) (objects, error) {
	t.Helper()
	type fields = map[string]any
	pages := map[string]string{}
	serve := func(path string, page fields) {
		b, err := json.Marshal(page)
		must(t, err)
		pages[path] = string(b)
	}
	const path = "/apis/apps/v1/namespaces/" + namespace + "/deployments"
	deployments, pods := []fields{}, []fields{}
	for key, o := range running {
		if o.Kind != "Deployment" {
			continue
		}
		d := fields{
			"apiVersion": "apps/v1", "kind": o.Kind, "metadata": fields{"name": o.Metadata.Name, "annotations": o.Metadata.Annotations},
			"status": fields{"readyReplicas": o.Spec.Replicas},
		}
		serve(path+"/"+o.Metadata.Name, d)
		deployments = append(deployments, d)
		pods = append(pods, fields{
			"metadata": fields{"labels": o.Spec.Template.Metadata.Labels},
			"status":   fields{"containerStatuses": []fields{{"lastState": fields{"terminated": fields{"message": exits[key]}}}}},
		})
	}
	serve(path, fields{"apiVersion": "apps/v1", "kind": "DeploymentList", "items": deployments})
	serve("/api/v1/namespaces/"+namespace+"/pods", fields{"apiVersion": "v1", "kind": "PodList", "items": pods})
	out, code, err := testenv.Run(t.Context(), testenv.Command{
		Name: "helm", Path: testenv.Tool(t, "helm"), Env: []string{"HOME=" + t.TempDir()},
		Args: slices.Concat([]string{
			"template", "shop", chart, "--is-upgrade", "--dry-run=server", "--disable-openapi-validation", "--kubeconfig", stubAPI(t, pages),
		}, least, args),
	})
	must(t, err)
	if code != 0 {
		return nil, fmt.Errorf("helm exited with %d: %s", code, out)
	}
	return parse(t, out), nil
}

// selected returns the keys of the workloads whose pods a selector matches.
func (all objects) selected(selector map[string]any) (keys []string) {
	var s object
	s.Spec.Selector = selector
	for _, key := range slices.Sorted(maps.Keys(all)) {
		if pod := all[key].Spec.Template; pod != nil && s.selects(*pod) {
			keys = append(keys, key)
		}
	}
	return keys
}

func TestEachShardHasItsOwnBudgetAndSpread(t *testing.T) {
	t.Parallel()
	all := render(t, "--set", sharded(3, 1)+",job={status}")
	shards := []string{"Deployment/shop-redoubt", "Deployment/shop-redoubt-shard-2", "Deployment/shop-redoubt-shard-3"}
	for i, budget := range []string{"node", "shard-2", "shard-3"} {
		d := all.get(t, shards[i])
		spread := d.Spec.Template.Spec.TopologySpreadConstraints
		for _, selector := range []map[string]any{
			d.Spec.Selector, all.get(t, "PodDisruptionBudget/shop-redoubt-"+budget).Spec.Selector, spread[0].LabelSelector, spread[1].LabelSelector,
		} {
			if got := all.selected(selector); !slices.Equal(got, shards[i:i+1]) {
				t.Errorf("%v selects %v, want %s", selector, got, shards[i])
			}
		}
		if d.Metadata.Annotations[keepPolicy] != "keep" {
			t.Errorf("a rollback would delete %s", shards[i])
		}
	}
	for _, service := range []string{"Service/shop-redoubt-cluster", "Service/shop-redoubt-metrics"} {
		if got := all.selected(all.get(t, service).Spec.Selector); !slices.Equal(got, shards) {
			t.Errorf("%s selects %v", service, got)
		}
	}
	for _, key := range []string{"Service/shop-redoubt", "Service/shop-redoubt-reader"} {
		if _, ok := all[key]; ok {
			t.Errorf("there is a %s", key)
		}
	}
}

// `helm upgrade --reuse-values` has no defaults for values that the previous chart lacked.
func TestClusterModeNeedsNoDefaults(t *testing.T) {
	t.Parallel()
	const given = "--set=auth.secret=a,metrics.secret=m,etcd.tlsSecret=e"
	if with, without := template(t, given), template(t, given, "--set=clusterMode=null"); with != without {
		t.Errorf("with the defaults\n%s\nwithout\n%s", with, without)
	}
}

func TestUpgradeKeepsShardsAndClients(t *testing.T) {
	t.Parallel()
	standalone, three := render(t), render(t, "--set", sharded(3))
	removal := func(key string, shard int) map[string]string {
		return map[string]string{key: fmt.Sprintf("the shard was removed from the cluster: shard %d has no slots", shard)}
	}
	const first, second = "Deployment/shop-redoubt", "Deployment/shop-redoubt-shard-1"
	for _, c := range []struct {
		running   objects
		exits     map[string]string
		set, want string
	}{
		{standalone, nil, sharded(1), "clusterMode.standalonePorts=true"},
		{three, nil, sharded(2), "drop shard 2, which may still own slots"},
		{three, nil, "clusterMode.enabled=false", "drop shard 1, which may still own slots"},
		{three, map[string]string{second: "out of memory"}, sharded(2, 1), "drop shard 1, which may still own slots"},
		{three, removal(second, 1), sharded(2), "drop shard 2, which may still own slots"},
		{three, removal("Deployment/shop-redoubt-shard-2", 2), sharded(2), "add it to clusterMode.removedShards"},
		{objects{second: three[second]}, nil, sharded(1, 0) + ",cluster=other", "is a different dataset"},
	} {
		if _, err := upgrade(t, c.running, c.exits, "--set", c.set); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s with exits %v: want %q, got %v", c.set, c.exits, c.want, err)
		}
	}

	two, err := upgrade(t, three, removal(first, 0), "--set", sharded(2, 0))
	must(t, err)
	if d := two.get(t, first); d.Spec.Replicas != 0 || d.Metadata.Annotations[keepPolicy] != "" {
		t.Errorf("the removed shard has %d nodes and %v", d.Spec.Replicas, d.Metadata.Annotations)
	}
	if _, ok := two[reshardJob]; ok {
		t.Error("an upgrade that adds no shard moves slots")
	}
	grown, err := upgrade(t, two, nil, "--set", sharded(3, 0))
	must(t, err)
	want := []string{second, "Deployment/shop-redoubt-shard-2", "Deployment/shop-redoubt-shard-3"}
	if got := grown.selected(grown.get(t, "Service/shop-redoubt-cluster").Spec.Selector); !slices.Equal(got, want) {
		t.Errorf("after growing again there are %v", got)
	}
	if !reflect.DeepEqual(grown[second].Spec.Template, three[second].Spec.Template) {
		t.Error("resharding restarts the nodes of other shards")
	}
	grown.get(t, reshardJob)
}
