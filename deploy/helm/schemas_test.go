//go:build kube

package helm

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// checkManifests gives what the chart renders to kubeconform, and to the API server as a dry run.
func checkManifests(r *release) {
	t, dir := r.t, r.t.TempDir()
	variants := [][]string{nil, {"-f", "testdata/all.yaml"}, {"--set", sharded(3, 1)}, {"--set", "relay.enabled=true"}}
	if crds := os.Getenv("MONITORING_CRDS"); crds != "" {
		r.kubectl("create", "-f", crds)
		r.until("the CRDs' schemas", func() bool {
			kinds := writeSchemas(r, dir)
			return kinds["ServiceMonitor"] && kinds["PrometheusRule"]
		})
		variants[0] = monitored
	} else {
		writeSchemas(r, dir)
		t.Log("ServiceMonitor and PrometheusRule are not validated: MONITORING_CRDS names no folder with their definitions")
	}
	file := filepath.Join(dir, "manifest.yaml")
	conform := func(manifest string) (string, bool) {
		must(t, os.WriteFile(file, []byte(manifest), 0o600))
		out, code, err := testenv.Run(t.Context(), testenv.Command{
			Name: "kubeconform", Path: testenv.Tool(t, "kubeconform"),
			Args: []string{"-strict", "-summary", "-schema-location", dir + "/{{.ResourceKind}}-{{.ResourceAPIVersion}}.json", file},
		})
		must(t, err)
		return out, code == 0
	}
	for _, values := range variants {
		out, ok := conform(template(t, values...))
		if t.Log("kubeconform: ", out); !ok {
			t.FailNow()
		}
		r.kubectl("create", "--dry-run=server", "--validate=strict", "--warnings-as-errors", "-f", file)
	}
	r.kubectl("create", "--dry-run=server", "--validate=strict", "--warnings-as-errors", "-f", "sidecar.yaml")
	if _, ok := conform(strings.ReplaceAll(template(t), "periodSeconds", "period")); ok {
		t.Error("kubeconform takes an unknown field")
	}
}

// writeSchemas makes kubeconform's schemas of the API server's OpenAPI document, so that none is
// downloaded, and returns their kinds.
func writeSchemas(r *release, dir string) map[string]bool {
	t := r.t
	var api struct{ Definitions map[string]map[string]any }
	must(t, json.Unmarshal([]byte(r.kubectl("get", "--raw", "/openapi/v2")), &api))
	kinds := map[string]bool{}
	for name, schema := range api.Definitions {
		tighten(schema)
		of, _ := schema["x-kubernetes-group-version-kind"].([]any)
		for _, v := range of {
			kind, version := v.(map[string]any)["kind"].(string), v.(map[string]any)["version"].(string)
			kinds[kind] = true
			ref := `{"$ref": "file://` + dir + `/all.json#/definitions/` + name + `"}`
			must(t, os.WriteFile(filepath.Join(dir, strings.ToLower(kind)+"-"+version+".json"), []byte(ref), 0o600))
		}
	}
	b, err := json.Marshal(map[string]any{"definitions": api.Definitions})
	must(t, err)
	must(t, os.WriteFile(filepath.Join(dir, "all.json"), b, 0o600))
	return kinds
}

// tighten says in JSON Schema what Kubernetes means: no unknown fields, and ports of two types.
func tighten(schema map[string]any) {
	delete(schema, "description")
	if schema["format"] == "int-or-string" {
		schema["type"] = []string{"integer", "string"}
	}
	if items, ok := schema["items"].(map[string]any); ok {
		tighten(items)
	}
	if fields, ok := schema["properties"].(map[string]any); ok {
		schema["additionalProperties"] = false
		for _, field := range fields {
			tighten(field.(map[string]any))
		}
	}
}
