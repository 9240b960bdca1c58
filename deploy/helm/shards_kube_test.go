//go:build kube

package helm

import (
	"slices"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/internal/test/stores"
)

// TestLifeOfAReleaseWithShards covers what depends on Helm and Kubernetes: the change of mode in place, the hook, a
// rollback, and the deletion of a removed shard.
func TestLifeOfAReleaseWithShards(t *testing.T) {
	s3, etcd := stores.StartVersityGW(t), stores.StartEtcd(t, 1, stores.EtcdOptions{})
	r := &release{kubelet: &kubelet{t: t, plane: startPlane(t), host: newHost(t, objects{}), pods: map[string]*placed{}}}
	r.values = slices.Concat(least, []string{valuesFor(s3), "--set=drainSeconds=1,etcd.endpoints={" + etcd.Endpoints()[0] + "}"})
	r.plane.create(inNamespace+"/secrets", `{"metadata": {"name": "s3"}, "stringData": {"AWS_ACCESS_KEY_ID": %q, "AWS_SECRET_ACCESS_KEY": %q}}`, s3.AccessKey, s3.SecretKey)
	r.plane.addZone("a", 4)
	r.plane.addZone("b", 1)
	const second = "deployment.apps/shop-redoubt-shard-1"
	refused := func(set, want string) {
		t.Helper()
		if out, ok := r.try("helm", r.upgradeArgs(set)...); ok || !strings.Contains(out, want) {
			t.Fatalf("%s: want %q, got %s", set, want, out)
		}
	}
	roll := func(set string) {
		t.Log(r.set(set))
		r.run("kubectl", "rollout", "status", "deployment/shop-redoubt")
		r.until("the old pods to exit", func() bool { return len(r.pods) == 2 && len(r.serving("node")) == 2 })
	}

	roll("nodes=2")
	refused(sharded(1), "serves standalone clients")
	roll(bothModes)
	roll(sharded(1))
	client := redis.NewClusterClient(&redis.ClusterOptions{
		Addrs:    []string{r.host.through("shop-redoubt-cluster", r.serving("node")[0])},
		Password: r.host.secret("shop-redoubt-auth")["password"], ReadTimeout: patience,
	})
	t.Cleanup(func() { client.Close() })

	check := keepWriting(t, client)
	t.Log(r.set(sharded(2)))
	r.run("helm", "rollback", "shop")
	r.run("kubectl", "rollout", "status", second)
	refused(sharded(1, 1), "may still own slots")
	r.set(sharded(2))
	check(2)
	if pods := r.serving("shard-1"); len(pods) != 2 || pods[0].Spec.NodeName[0] == pods[1].Spec.NodeName[0] {
		t.Fatalf("shard 1 has %d pods, or both in one zone", len(pods))
	}

	check = keepWriting(t, client)
	r.run("helm", r.upgradeArgs("job={reshard,--shards,1,--yes}")...)
	r.run("kubectl", "wait", "job/shop-redoubt-job", "--for=condition=Complete", "--timeout="+patience.String())
	r.until("the removed nodes to exit", func() bool { return len(r.serving("shard-1")) == 0 })
	r.set(sharded(1, 1))
	r.until("their pods to be deleted", func() bool {
		return !slices.ContainsFunc(r.plane.list("Pod"), func(o object) bool { return strings.Contains(o.Metadata.Name, "shard-1") })
	})
	r.set(sharded(1, 1))
	if left := r.run("kubectl", "get", "deployments", "-o=name"); strings.Contains(left, second) {
		t.Errorf("the removed shard remains: %s", left)
	}
	check(1)
}
