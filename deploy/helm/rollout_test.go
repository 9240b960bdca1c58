package helm

import (
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/control/yamljson"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// stubCluster answers the chart's lookups and returns a kubeconfig. members has a letter for each pod of etcd:
// r is ready, n is not ready, t is terminating and - does not exist.
func stubCluster(t *testing.T, members string) string {
	pages := map[string]string{}
	const pod = `{"apiVersion": "v1", "kind": "Pod", "metadata": {%s}, "status": {"conditions": [{"type": "Initialized", "status": "True"}, {"type": "Ready", "status": %q}]}}`
	states := map[rune]string{
		'r': fmt.Sprintf(pod, "", "True"), 'n': fmt.Sprintf(pod, "", "False"), 't': fmt.Sprintf(pod, `"deletionTimestamp": "2026-01-01T00:00:00Z"`, "True"),
	}
	for i, state := range members {
		pages[fmt.Sprintf("/api/v1/namespaces/%s/pods/shop-redoubt-etcd-%d", namespace, i)] = states[state]
	}
	return stubAPI(t, pages)
}

// stubAPI serves discovery and more pages, by path, and returns a kubeconfig.
func stubAPI(t *testing.T, more map[string]string) string {
	resources := func(groupVersion string, kinds ...string) string {
		var list []string
		for _, kind := range kinds {
			list = append(list, fmt.Sprintf(`{"name": "%ss", "kind": %q, "namespaced": true}`, strings.ToLower(kind), kind))
		}
		return fmt.Sprintf(`{"kind": "APIResourceList", "groupVersion": %q, "resources": [%s]}`, groupVersion, strings.Join(list, ","))
	}
	group := func(name string) string {
		return fmt.Sprintf(`{"name": %q, "versions": [{"groupVersion": "%[1]s/v1", "version": "v1"}]}`, name)
	}
	pages := map[string]string{
		"/version":                   `{"major": "1", "minor": "30", "gitVersion": "v1.30.0"}`,
		"/api":                       `{"kind": "APIVersions", "versions": ["v1"]}`,
		"/apis":                      `{"kind": "APIGroupList", "groups": [` + group("apps") + "," + group("batch") + "," + group("policy") + "," + group("networking.k8s.io") + `]}`,
		"/api/v1":                    resources("v1", "Pod", "Secret", "ConfigMap", "Service", "ServiceAccount"),
		"/apis/apps/v1":              resources("apps/v1", "StatefulSet", "Deployment"),
		"/apis/batch/v1":             resources("batch/v1", "Job"),
		"/apis/policy/v1":            resources("policy/v1", "PodDisruptionBudget"),
		"/apis/networking.k8s.io/v1": resources("networking.k8s.io/v1", "NetworkPolicy"),

		"/api/v1/namespaces/" + namespace + "/secrets":            `{"apiVersion": "v1", "kind": "SecretList", "items": []}`,
		"/apis/apps/v1/namespaces/" + namespace + "/statefulsets": `{"apiVersion": "apps/v1", "kind": "StatefulSetList", "items": []}`,
	}
	maps.Copy(pages, more)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if pages[r.URL.Path] == "" {
			http.NotFound(w, r)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprint(w, pages[r.URL.Path])
	}))
	t.Cleanup(server.Close)
	path := filepath.Join(t.TempDir(), "kubeconfig")
	must(t, os.WriteFile(path, fmt.Appendf(nil, `{apiVersion: v1, kind: Config, current-context: c,
  contexts: [{name: c, context: {cluster: c}}], clusters: [{name: c, cluster: {server: %q}}]}`, server.URL), 0o600))
	return path
}

// An upgrade restarts member 2 first, so it may begin only if members 0 and 1 hold the quorum, or none is ready.
func TestUpgradeKeepsTheQuorum(t *testing.T) {
	t.Parallel()
	const roll, hold = 0, 3
	for members, want := range map[string]int{
		"rrr": roll, "rrn": roll, "---": roll, "nnn": roll,
		"nrr": hold, "rnr": hold, "-rr": hold, "trr": hold,
	} {
		out, code, err := testenv.Run(t.Context(), testenv.Command{
			Name: "helm", Path: testenv.Tool(t, "helm"), Env: []string{"HOME=" + t.TempDir()},
			Args: slices.Concat([]string{
				"template", "shop", chart, "--dry-run=server", "--disable-openapi-validation", "--kubeconfig", stubCluster(t, members),
				"--show-only=templates/etcd.yaml", "--set=etcd.tlsSecret=given",
			}, least),
		})
		_, set, found := strings.Cut(out, "kind: StatefulSet\n")
		if err != nil || code != 0 || !found {
			t.Fatalf("%s: %v, %s", members, err, out)
		}
		var o object
		must(t, yamljson.Unmarshal([]byte(set), &o))
		if got := o.Spec.UpdateStrategy.RollingUpdate.Partition; got != want {
			t.Errorf("members %s: partition %d, want %d", members, got, want)
		}
	}
	for rollout, want := range map[string]int{"auto": hold, "force": roll} {
		o := render(t, "--set=etcd.rollout="+rollout).get(t, "StatefulSet/shop-redoubt-etcd")
		if got := o.Spec.UpdateStrategy.RollingUpdate.Partition; got != want {
			t.Errorf("%s without a cluster: partition %d, want %d", rollout, got, want)
		}
	}
}
