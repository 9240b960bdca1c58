//go:build kube

package helm

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/internal/test/stores"
	"github.com/redoubtdb/redoubt/internal/test/testenv"
)

const (
	inNamespace = "/api/v1/namespaces/" + namespace
	zoneLabel   = "topology.kubernetes.io/zone"
)

// plane is Kubernetes's API server, controller manager and scheduler, on 127.0.0.1.
type plane struct {
	t                      *testing.T
	url, token, kubeconfig string
	http                   *http.Client
}

func startPlane(t *testing.T) *plane {
	files, port := testenv.NewTLS(t), testenv.FreePort(t)
	k := &plane{
		t: t, url: fmt.Sprint("https://127.0.0.1:", port), token: rand.Text(),
		http: &http.Client{Transport: &http.Transport{TLSClientConfig: files.Client()}},
	}
	k.kubeconfig = files.Write("kubeconfig", fmt.Appendf(nil, `
apiVersion: v1
kind: Config
current-context: test
contexts: [{name: test, context: {cluster: test, user: test, namespace: %s}}]
clusters: [{name: test, cluster: {server: %q, certificate-authority: %q}}]
users: [{name: test, user: {token: %q}}]
`, namespace, k.url, files.CAFile, k.token))
	start := func(name string, args ...string) *testenv.Process {
		return testenv.Start(t, testenv.Command{Name: name, Path: testenv.Tool(t, name), Args: append(args, "--bind-address=127.0.0.1")})
	}
	api := start("kube-apiserver", "--etcd-servers", stores.StartEtcd(t, 1, stores.EtcdOptions{}).Endpoints()[0],
		fmt.Sprint("--secure-port=", port), "--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none",
		"--tls-cert-file", files.CertFile, "--tls-private-key-file", files.KeyFile, "--service-cluster-ip-range=198.51.100.0/24",
		"--token-auth-file", files.Write("tokens", []byte(k.token+",test,test,system:masters\n")), "--authorization-mode=RBAC",
		"--service-account-issuer", k.url, "--service-account-key-file", files.CertFile, "--service-account-signing-key-file", files.KeyFile)
	must(t, api.Ready(patience, func(context.Context) error { return k.call("GET", "/readyz", "", nil) }))
	client := []string{"--kubeconfig", k.kubeconfig, "--secure-port=0", "--leader-elect=false"}
	start("kube-scheduler", client...)
	// The machines send no heartbeats.
	start("kube-controller-manager", append(client, "--node-monitor-grace-period=1h", "--flex-volume-plugin-dir", t.TempDir(),
		"--controllers=deployment,replicaset,job,statefulset,disruption,endpointslice,serviceaccount,nodelifecycle,persistentvolume-binder,pvc-protection,garbagecollector")...)

	k.create("/api/v1/namespaces", `{"metadata": {"name": %q, "labels": {"pod-security.kubernetes.io/enforce": "restricted"}}}`, namespace)
	k.create("/apis/storage.k8s.io/v1/storageclasses", `{"metadata": {"name": "zonal"},
		"provisioner": "kubernetes.io/no-provisioner", "volumeBindingMode": "WaitForFirstConsumer"}`)
	return k
}

// addZone registers a zone's machines, and more volumes than one member of etcd needs.
func (k *plane) addZone(zone string, machines int) {
	for i := range machines {
		k.create("/api/v1/nodes", `{"metadata": {"name": %q, "labels": {"kubernetes.io/hostname": %[1]q, %q: %q}},
			"status": {"capacity": {"cpu": "16", "memory": "64Gi", "pods": "100"}, "conditions": [{"type": "Ready", "status": "True"}]}}`,
			fmt.Sprint(zone, i), zoneLabel, zone)
	}
	for i := range 3 {
		k.create("/api/v1/persistentvolumes", `{"metadata": {"name": %q}, "spec": {"storageClassName": "zonal",
			"capacity": {"storage": "20Gi"}, "accessModes": ["ReadWriteOnce"], "local": {"path": "/unused"},
			"nodeAffinity": {"required": {"nodeSelectorTerms": [{"matchExpressions": [{"key": %q, "operator": "In", "values": [%q]}]}]}}}}`,
			fmt.Sprint(zone, i), zoneLabel, zone)
	}
}

func (k *plane) create(path, format string, args ...any) {
	k.t.Helper()
	must(k.t, k.call("POST", path, fmt.Sprintf(format, args...), nil))
}

// list returns the namespace's objects of a kind of the core API.
func (k *plane) list(kind string) []object {
	var list struct{ Items []object }
	must(k.t, k.call("GET", inNamespace+"/"+strings.ToLower(kind)+"s", "", &list))
	for i := range list.Items {
		list.Items[i].Kind = kind
	}
	return list.Items
}

func (k *plane) call(method, path, body string, into any) error {
	req, err := http.NewRequestWithContext(k.t.Context(), method, k.url+path, strings.NewReader(body))
	if err != nil {
		return err
	}
	req.Header.Set("Authorization", "Bearer "+k.token)
	req.Header.Set("Content-Type", "application/json")
	if method == "PATCH" {
		req.Header.Set("Content-Type", "application/strategic-merge-patch+json")
	}
	resp, err := k.http.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	switch {
	case resp.StatusCode >= 300:
		return fmt.Errorf("%s %s: %s: %s", method, path, resp.Status, b)
	case err != nil || into == nil:
		return err
	}
	return json.Unmarshal(b, into)
}
