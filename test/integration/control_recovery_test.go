package integration

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/test/cluster"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// command runs the CLI directly against the etcd and the bucket of cluster main.
func (h *hosts) command(args ...string) string {
	h.t.Helper()
	flags := []string{"--cluster", "main", "--etcd", strings.Join(h.etcd.Endpoints(), ","),
		"--store-endpoint", h.s3.Endpoint, "--store-path-style", "--region", h.s3.Region}
	out, code, err := testenv.Run(h.t.Context(), testenv.Command{
		Name: "redoubt", Path: testenv.Redoubt(h.t), Args: append(args, flags...), Env: append(h.s3.Env(), "REDOUBT_STORE="+h.s3.URL("redoubt")),
	})
	if err != nil || code != 0 {
		h.t.Fatalf("redoubt %v: exit code %d, %v\n%s", args, code, err, out)
	}
	return out
}

// loseEtcd kills all processes of a single host, empties etcd, and starts the agent and a new control plane.
func (h *hosts) loseEtcd(p *cluster.Control) *cluster.Control {
	a := h.list[0]
	p.Kill()
	a.Kill()
	a.KillNodes(h.t)
	_, err := h.etcd.Client(h.t).Delete(h.t.Context(), "/", clientv3.WithPrefix())
	must(h.t, err)
	a.Process = h.start(a.ID, a.Args)
	h.awaitHost(a.ID)
	return h.control(p.ID + "-next")
}

const recoveredCluster = `
terraform {
  required_providers {
    redoubt = { source = "terraform.local/redoubtdb/redoubt" }
  }
}
variable "protected" { default = true }
resource "redoubt_cluster" "main" {
  name                   = "main"
  acl_name               = "open-access"
  node_memory            = "256MiB"
  num_replicas_per_shard = 0
  tls_enabled            = false
  prevent_data_loss      = var.protected
}`

func TestTerraformApplyBeforeRecoveryLosesNothing(t *testing.T) {
	testenv.Exhaustive(t)
	t.Parallel()
	h, ctx := startHostsOn(t, stores.StartEtcd(t, 1, stores.EtcdOptions{}), nil, 1, nil), t.Context()
	plane := h.control("control")
	tf := startTerraform(h, plane, recoveredCluster)
	apply := func(code int, args ...string) string {
		t.Helper()
		return strings.Join(strings.Fields(tf.run([]int{code}, append([]string{"apply", "-auto-approve", "-no-color"}, args...)...)), " ")
	}
	wantKey := func(key string) {
		t.Helper()
		write(t, tf.api, "main", "probe")
		if err := connectTo(t, tf.api, "main").Get(ctx, key).Err(); err != nil {
			t.Fatalf("key %s: %v", key, err)
		}
	}
	apply(0)
	write(t, tf.api, "main", "old")
	made, err := tf.api.Snapshots.Create(ctx, spec.Snapshot{Name: "earlier", ClusterName: "main"})
	must(t, err)
	await(t, tf.api, made.Operation, nil)

	plane = h.loseEtcd(plane)
	tf.asks(h, plane)
	if out := apply(1); !strings.Contains(out, "redoubt recover") {
		t.Errorf("the refusal does not name the remedy: %s", out)
	}
	if state := tf.run([]int{0}, "state", "list"); strings.Contains(state, "redoubt_cluster") {
		t.Errorf("the refused cluster is in the state: %s", state)
	}

	// Without object storage the API cannot refuse. The creation fails later, and taints the resource.
	h.s3.Stop()
	failing := tf.start("apply", "-auto-approve", "-no-color")
	testenv.Eventually(t, testenv.Patience, "the cluster's resource", func(ctx context.Context) error {
		_, err := tf.api.Clusters.Get(ctx, "main")
		return err
	})
	h.s3.Cont()
	failing.Wait(testenv.Patience)
	h.command("recover")
	testenv.Eventually(t, testenv.Patience, "the recovered cluster", func(context.Context) error {
		if s := clusterStatus(t, tf.api, "main"); s.Status != spec.Available {
			return errors.New(s.Reason)
		}
		return nil
	})
	write(t, tf.api, "main", "new")
	if out := apply(1); !strings.Contains(out, "terraform untaint") {
		t.Errorf("prevent_data_loss did not refuse the replacement: %s", out)
	}
	// The control plane keeps the data without the provider's help.
	if out := apply(0, "-var", "protected=false"); !strings.Contains(out, "1 destroyed") || !strings.Contains(out, "continues with existing data") {
		t.Errorf("the replacement: %s", out)
	}
	wantKey("old")
	wantKey("new")

	tf.run([]int{0}, "destroy", "-auto-approve", "-no-color")
	if out := h.command("snapshot", "ls", "--store", h.s3.URL("redoubt/_deleted")); !strings.Contains(out, "earlier") {
		t.Errorf("the snapshot from before the recovery is gone: %s", out)
	}
}

func TestDeletionWithSnapshotsThatEtcdDoesNotKnow(t *testing.T) {
	testenv.Exhaustive(t)
	t.Parallel()
	h, ctx := startHostsOn(t, stores.StartEtcd(t, 1, stores.EtcdOptions{}), nil, 1, nil), t.Context()
	c := h.startControl()
	want := spec.NewCluster("main")
	want.NodeMemory, want.ACLName, want.TLSEnabled, want.NumReplicasPerShard = 256<<20, spec.OpenAccess, false, 0
	made, err := c.Clusters.Create(ctx, want)
	must(t, err)
	await(t, c, made.Operation, nil)
	write(t, c, "main", "old")
	h.command("snapshot", "create", "--name", "last")
	lost, err := c.Snapshots.Create(ctx, spec.Snapshot{Name: "lost", ClusterName: "main"})
	must(t, err)
	await(t, c, lost.Operation, nil)
	must(t, os.RemoveAll(h.s3.ObjectPath("redoubt/main/snapshots/lost")))

	var invalid *client.InvalidError
	if _, err := c.Clusters.DeleteWith(ctx, "main", wire.DeleteCluster{FinalSnapshotName: "last"}); !errors.As(err, &invalid) {
		t.Fatalf("a final snapshot under a name that is taken: %v", err)
	}
	if _, err := c.Snapshots.Create(ctx, spec.Snapshot{Name: "last", ClusterName: "main"}); !errors.As(err, &invalid) {
		t.Errorf("a snapshot under a name that is taken: %v", err)
	}
	write(t, c, "main", "new")
	gone, err := c.Clusters.DeleteWith(ctx, "main", wire.DeleteCluster{FinalSnapshotName: "final"})
	must(t, err)
	await(t, c, gone.Operation, nil)
	for name, want := range map[string]spec.SnapshotStatus{"final": {Status: spec.Available, Keys: 2}, "lost": {Status: spec.Failed, Keys: 1}} {
		var got spec.SnapshotStatus
		s, err := c.Snapshots.Get(ctx, name)
		must(t, err)
		if must(t, json.Unmarshal(s.Status, &got)); got.Status != want.Status || got.Keys != want.Keys {
			t.Errorf("snapshot %s: %+v", name, got)
		}
		removed, err := c.Snapshots.Delete(ctx, name)
		must(t, err)
		await(t, c, removed.Operation, nil)
	}
	if out := h.command("snapshot", "ls", "--json", "--store", h.s3.URL("redoubt/_deleted")); !strings.Contains(out, `"last"`) || strings.Contains(out, `"final"`) {
		t.Errorf("want only the operator's snapshot: %s", out)
	}
}
