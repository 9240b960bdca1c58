//go:build kube

package helm

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redoubtdb/redoubt/test/ledger"
	"github.com/redoubtdb/redoubt/test/testenv"
)

const (
	kubePatience = 5 * time.Minute
	component    = "app.kubernetes.io/component"
)

// release is "shop" in the cluster of scripts/kube-cluster, with the clients that write to it.
type release struct {
	t       *testing.T // the current step
	owner   *testing.T // the test that clients last for
	values  []string
	ledgers []*ledger.Ledger
}

// newRelease prepares an empty namespace, volumes and a prefix in the bucket.
func newRelease(t *testing.T) *release {
	id := strings.ToLower(rand.Text()[:8])
	r := &release{t: t, owner: t, values: []string{"-f", "testdata/cluster/values.yaml", "--set=store.url=s3://redoubt/" + id}}
	r.kubectl("delete", "deployments,statefulsets,jobs,pods", "--all", "--now")
	r.kubectl("delete", "namespace", namespace, "--ignore-not-found")
	manifest := fmt.Sprintf(`---
{apiVersion: v1, kind: Namespace, metadata: {name: %s, labels: {pod-security.kubernetes.io/enforce: restricted}}}
---
{apiVersion: v1, kind: Secret, metadata: {name: s3}, stringData: {AWS_ACCESS_KEY_ID: redoubt, AWS_SECRET_ACCESS_KEY: redoubt-secret}}
---
{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: local},
  provisioner: kubernetes.io/no-provisioner, volumeBindingMode: WaitForFirstConsumer}
`, namespace)
	for i := range 12 {
		machine, name := fmt.Sprint("m", 1+i%3), fmt.Sprint("volume-", id, "-", i)
		must(t, os.MkdirAll(filepath.Join(clusterDir, machine, "mnt", name), 0o755))
		manifest += fmt.Sprintf(`---
{apiVersion: v1, kind: PersistentVolume, metadata: {name: %s}, spec: {
  storageClassName: local, capacity: {storage: 20Gi}, accessModes: [ReadWriteOnce], local: {path: /mnt/%[1]s},
  nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [%s]}]}]}}}}
`, name, machine)
	}
	r.kubectl("apply", "-f", r.file(manifest))
	return r
}

func (r *release) file(text string) string {
	path := filepath.Join(r.t.TempDir(), "manifest")
	must(r.t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

// try returns what a program prints. An exit code is an error.
func (r *release) try(program string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(r.t.Context(), kubePatience)
	defer cancel()
	if program == "helm" || program == "kubectl" {
		args = append([]string{"--namespace", namespace}, args...)
	}
	out, code, err := testenv.Run(ctx, testenv.Command{Name: program, Path: program, Args: args})
	if err != nil || code != 0 {
		err = fmt.Errorf("%s %s: exit code %d, %v\n%s", program, strings.Join(args, " "), code, err, out)
	}
	return out, err
}

func (r *release) run(program string, args ...string) string {
	r.t.Helper()
	out, err := r.try(program, args...)
	must(r.t, err)
	return out
}

func (r *release) kubectl(args ...string) string {
	r.t.Helper()
	return r.run("kubectl", args...)
}

func (r *release) expect(output, want string) {
	r.t.Helper()
	if !strings.Contains(output, want) {
		r.t.Fatalf("no %q in:\n%s", want, output)
	}
}

// until polls slowly, because most conditions start a program.
func (r *release) until(what string, done func() bool) {
	r.t.Helper()
	for end := time.Now().Add(kubePatience); !done(); time.Sleep(time.Second) {
		if time.Now().After(end) {
			r.t.Fatalf("timed out waiting for %s", what)
		}
	}
}

func (r *release) upgradeArgs(set string) []string {
	return slices.Concat([]string{"upgrade", "--install", "shop", chart}, r.values, []string{"--set", set})
}

// set installs or upgrades with more values, which stay.
func (r *release) set(values string, flags ...string) string {
	r.t.Helper()
	out := r.run("helm", append(r.upgradeArgs(values), flags...)...)
	r.values = append(r.values, "--set", values)
	return out
}

func (r *release) refused(set, want string) {
	r.t.Helper()
	if out, err := r.try("helm", r.upgradeArgs(set)...); err == nil || !strings.Contains(out, want) {
		r.t.Fatalf("%s: want %q, got %s", set, want, out)
	}
}

// rendered returns a file with the output of `helm template`.
func (r *release) rendered(args ...string) string {
	return r.file(r.run("helm", slices.Concat([]string{"template", "shop", chart}, r.values, args)...))
}

// job runs a redoubt command as the manual does, and returns its output.
func (r *release) job(args string) string {
	r.t.Helper()
	r.kubectl("create", "-f", r.rendered("-s", "templates/job.yaml", "--set=job={"+args+"}"))
	return r.finishJob()
}

// finishJob waits for the only Job to succeed, deletes it and returns the output of all its attempts.
func (r *release) finishJob() string {
	r.t.Helper()
	var state string
	r.until("the Job to end", func() bool {
		state = r.kubectl("get", "jobs", "-o=jsonpath={.items[0].status.conditions[*].type}")
		return state != ""
	})
	out := r.kubectl("logs", "--tail=-1", "--selector="+component+"=job")
	if strings.Contains(state, "Fail") {
		r.t.Fatalf("the Job failed:\n%s", out)
	}
	r.kubectl("delete", "jobs", "--all", "--cascade=foreground")
	return out
}

// livePod is a pod as the API server reports it.
type livePod struct {
	Metadata struct{ Name, UID, DeletionTimestamp string }
	Spec     struct{ NodeName string }
	Status   struct {
		Conditions        []condition
		ContainerStatuses []struct {
			RestartCount int
			LastState    struct {
				Terminated struct{ Reason, Message string }
			}
		}
	}
}

type condition struct{ Type, Status string }

func (p livePod) unavailable() bool {
	return p.Metadata.DeletionTimestamp != "" || !slices.Contains(p.Status.Conditions, condition{"Ready", "True"})
}

func (p livePod) restarts() int {
	if len(p.Status.ContainerStatuses) == 0 {
		return 0
	}
	return p.Status.ContainerStatuses[0].RestartCount
}

func (p livePod) exitedWith(message string) bool {
	return p.restarts() > 0 && strings.Contains(p.Status.ContainerStatuses[0].LastState.Terminated.Message, message)
}

// pods lists those of some components, which are separated by commas.
func (r *release) pods(components string) []livePod {
	var list struct{ Items []livePod }
	must(r.t, json.Unmarshal([]byte(r.kubectl("get", "pods", "-o=json", "--selector="+component+" in ("+components+")")), &list))
	return list.Items
}

func (r *release) serving(components string) []livePod {
	return slices.DeleteFunc(r.pods(components), livePod.unavailable)
}

// replaces checks how many of the pods of shard 0 and etcd are deleted during change.
func (r *release) replaces(want int, change func()) {
	r.t.Helper()
	gone := r.pods("node,etcd")
	change()
	for _, p := range r.pods("node,etcd") {
		gone = slices.DeleteFunc(gone, func(old livePod) bool { return old.Metadata == p.Metadata })
	}
	if len(gone) != want {
		r.t.Fatalf("%d pods were replaced, want %d: %v", len(gone), want, gone)
	}
}

// settle waits until all rollouts are complete and the old pods have exited.
func (r *release) settle() {
	r.t.Helper()
	r.kubectl("rollout", "status", "statefulsets,deployments")
	r.until("all pods to be ready", func() bool {
		return !slices.ContainsFunc(r.pods("node,shard-1,etcd"), livePod.unavailable) && len(r.serving("etcd")) == 3
	})
}

func (r *release) checkZones(components ...string) {
	r.t.Helper()
	for _, name := range components {
		zones := map[string]int{}
		for _, p := range r.pods(name) {
			zones[p.Spec.NodeName]++
		}
		if len(zones) != 3 {
			r.t.Fatalf("pods of %s by zone: %v", name, zones)
		}
	}
}

func (r *release) machineOf(pod string) string {
	return r.kubectl("get", "pod", pod, "-o=jsonpath={.spec.nodeName}")
}

// endpoint returns the address and the password of a Service.
func (r *release) endpoint(service string) (addr, password string) {
	decoded, err := base64.StdEncoding.DecodeString(r.kubectl("get", "secret/shop-redoubt-auth", "-o=jsonpath={.data.password}"))
	must(r.t, err)
	return r.kubectl("get", "service", service, "-o=jsonpath={.spec.clusterIP}:{.spec.ports[0].port}"), string(decoded)
}

// connect waits until the client is served, and closes it with the release.
func (r *release) connect(client redis.UniversalClient) redis.UniversalClient {
	r.owner.Cleanup(func() { client.Close() })
	r.until("an answer through the Service", func() bool { return client.DBSize(r.t.Context()).Err() == nil })
	return client
}

// writers have keys in different quarters of the slots. Those that write rarely miss a redirect that is only offered
// briefly. Tuned ones have the client settings that the manual recommends.
var writers = []struct {
	key   string
	every time.Duration
	tuned bool
}{{"a", 50 * time.Millisecond, false}, {"b", 50 * time.Millisecond, true}, {"c", time.Second, false}, {"d", time.Second, true}}

// writeThrough starts the writers, or moves them to another Service.
func (r *release) writeThrough(service string) {
	addr, password := r.endpoint(service)
	for i, w := range writers {
		options := redis.ClusterOptions{Addrs: []string{addr}, Password: password}
		if w.tuned {
			options.ClusterStateReloadInterval, options.DialTimeout, options.DialerRetries = 2*time.Second, time.Second, 1
		}
		var client redis.UniversalClient
		if strings.HasSuffix(service, "-cluster") {
			client = r.connect(redis.NewClusterClient(&options))
		} else {
			client = r.connect(redis.NewClient(&redis.Options{
				Addr: addr, Password: password, DialTimeout: options.DialTimeout, DialerRetries: options.DialerRetries,
			}))
		}
		if i < len(r.ledgers) {
			r.ledgers[i].Use(client)
		} else {
			r.ledgers = append(r.ledgers, ledger.Start(r.owner, "shop", w.key, client, w.every))
		}
	}
}

// primary returns the name of its pod.
func (r *release) primary() (name string) {
	addr, password := r.endpoint("shop-redoubt")
	client := r.connect(redis.NewClient(&redis.Options{Addr: addr, Password: password}))
	r.until("a primary", func() bool {
		_, rest, found := strings.Cut(client.Info(r.t.Context(), "redoubt").Val(), "\nnode_id:")
		name, _, _ = strings.Cut(rest, "\r")
		return found
	})
	return name
}
