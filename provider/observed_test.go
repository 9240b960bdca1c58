package provider

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/terraform-plugin-framework/types"

	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// observes changes what the control plane says of a cluster.
func (c *control) observes(t *testing.T, cluster string, change func(*spec.ClusterStatus)) {
	t.Helper()
	now, err := c.store.Clusters.Get(t.Context(), cluster)
	if err != nil {
		t.Fatal(err)
	}
	var status spec.ClusterStatus
	if err := json.Unmarshal(now.Status, &status); err != nil {
		t.Fatal(err)
	}
	change(&status)
	if err := c.store.Clusters.SetStatus(t.Context(), c.fence, cluster, encode(status)); err != nil {
		t.Fatal(err)
	}
}

// moves has a cluster fail over: the replica is the primary, and the nodes are on other
// ports, from this one on.
func (c *control) moves(t *testing.T, cluster string, port int) {
	t.Helper()
	c.observes(t, cluster, func(status *spec.ClusterStatus) {
		nodes := status.Shards[0].Nodes
		nodes[0], nodes[1] = nodes[1], nodes[0]
		nodes[0].Role, nodes[1].Role = "primary", "replica"
		for i := range nodes {
			nodes[i].Endpoint.Port = port + i
		}
		if status.ReaderEndpoint == (spec.Endpoint{}) {
			status.ClusterEndpoint = nodes[0].Endpoint
		}
	})
}

// plansNothing returns what a plan says, and fails the test if there is something to do.
func (w *workspace) plansNothing(when string) string {
	w.t.Helper()
	out, code := w.start("plan", "-detailed-exitcode", "-no-color").end()
	if code != 0 {
		w.t.Errorf("%s, the plan is not empty: exit code %d\n%s", when, code, out)
	}
	return out
}

// existing is some of each kind, most of it with defaults.
const existing = `
	resource "redoubt_user" "app" {
		user_name     = "app"
		access_string = "on ~app:* +@read"
		authentication_mode {
			type                 = "password"
			passwords_wo         = ["the first password"]
			passwords_wo_version = 1
		}
	}
	resource "redoubt_user" "guest" {
		user_name     = "guest"
		access_string = "on ~* +@read"
		authentication_mode {
			type = "no-password-required"
		}
	}
	resource "redoubt_acl" "main" {
		name       = "main"
		user_names = [redoubt_user.app.user_name]
	}
	resource "redoubt_parameter_group" "main" {
		name = "main"
		parameter {
			name  = "timeout"
			value = "300"
		}
	}
	resource "redoubt_cluster" "main" {
		name        = "main"
		node_memory = "1GiB"
		acl_name    = redoubt_acl.main.name
	}
	resource "redoubt_cluster" "fixed" {
		name        = "fixed"
		node_memory = "2048MiB"
		acl_name    = "open-access"
		port        = 7000
		tags        = { team = "shop" }
	}
	resource "redoubt_cluster" "prefixed" {
		name_prefix = "c-"
		node_memory = "1GiB"
		acl_name    = "open-access"
	}
	resource "redoubt_snapshot" "main" {
		name         = "first"
		cluster_name = redoubt_cluster.main.name
	}
`

// What is imported with a configuration that Terraform generates is left as it is, also
// when the primary is elsewhere later, and also when what the state shows then is copied
// into the configuration.
func TestGeneratedConfigurationAsksForWishesOnly(t *testing.T) {
	testenv.Exhaustive(t)
	t.Parallel()
	c := startControl(t)
	c.newWorkspace(t, existing).apply()
	all, err := c.client.Clusters.List(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	prefixed := slices.IndexFunc(all, func(r wire.Resource[spec.Cluster]) bool { return strings.HasPrefix(r.Spec.Name, "c-") })
	ids := map[string]string{
		"redoubt_user.app": "app", "redoubt_user.guest": "guest", "redoubt_acl.main": "main", "redoubt_parameter_group.main": "main",
		"redoubt_cluster.main": "main", "redoubt_cluster.fixed": "fixed", "redoubt_cluster.prefixed": all[prefixed].Spec.Name, "redoubt_snapshot.main": "first",
	}
	var imports strings.Builder
	for to, id := range ids {
		fmt.Fprintf(&imports, "import {\n  to = %s\n  id = %q\n}\n", to, id)
	}
	w := c.newWorkspace(t, imports.String())
	out := w.must("plan", "-no-color", "-generate-config-out=generated.tf")
	if want := fmt.Sprintf("Plan: %d to import, 0 to add, 0 to change, 0 to destroy.", len(ids)); !strings.Contains(out, want) {
		t.Errorf("not %q:\n%s", want, out)
	}
	generated := w.read("generated.tf")
	ports := regexp.MustCompile(`(?m)^ +port += (.*)$`).FindAllStringSubmatch(generated, -1)
	slices.SortFunc(ports, func(a, b []string) int { return strings.Compare(a[1], b[1]) })
	if len(ports) != 3 || ports[0][1] != "7000" || ports[1][1] != "null" || ports[2][1] != "null" {
		t.Errorf("ports are asked for that nobody had asked for:\n%s", generated)
	}
	w.apply()
	w.plansNothing("after the import")
	c.moves(t, "main", 6500)
	w.plansNothing("after a failover")

	w.apply() // the state has it now
	shown := regexp.MustCompile(` port = (\d+) prevent`).FindStringSubmatch(w.must("state", "show", "-no-color", "redoubt_cluster.main"))
	if shown == nil || shown[1] != "6500" {
		t.Fatalf("the state shows the port %q", shown)
	}
	before, after, _ := strings.Cut(generated, `resource "redoubt_cluster" "main" {`)
	w.write("generated.tf", before+`resource "redoubt_cluster" "main" {`+strings.Replace(after, regexp.MustCompile(` port += null`).FindString(after), " port = "+shown[1], 1))
	c.moves(t, "main", 6600)
	if out := w.plansNothing("with the port that the state had shown"); !strings.Contains(out, "The cluster has no fixed port") {
		t.Errorf("there is no warning:\n%s", out)
	}

	// A version for passwords that are as they are changes none.
	was, err := c.store.Users.Get(t.Context(), "app")
	if err != nil {
		t.Fatal(err)
	}
	const app = `resource "redoubt_user" "app" {`
	before, after, _ = strings.Cut(generated, app)
	w.write("generated.tf", before+app+strings.Replace(after, "passwords_wo_version = null", "passwords_wo_version = 1", 1))
	if out := w.apply(); !strings.Contains(out, "0 added, 1 changed, 0 destroyed") || strings.Contains(out, "password_count") {
		t.Errorf("a version for the user:\n%s", out)
	}
	is, err := c.store.Users.Get(t.Context(), "app")
	if err != nil || !slices.Equal(is.Spec.PasswordHashes, was.Spec.PasswordHashes) {
		t.Errorf("his passwords are others, %v", err)
	}
	w.plansNothing("after that")
}

// released is the configuration of testdata/released-state.json, which the provider of
// commit 76ae56a wrote: a state whose port is the primary's, and does not say that nobody
// asked for it.
func released(more string) string {
	return cluster("final_snapshot_name = \"last\"\n"+more) + "\n" + user("app", "on ~app:* +@read", passwords(1, "the first password"))
}

func TestStateOfAnOlderProvider(t *testing.T) {
	t.Parallel()
	c := startControl(t)
	c.newWorkspace(t, released("")).apply()
	state, err := os.ReadFile(filepath.Join("testdata", "released-state.json"))
	if err != nil {
		t.Fatal(err)
	}
	w := c.newWorkspace(t, released(""))
	w.write("terraform.tfstate", string(state))
	w.plansNothing("after the upgrade")
	c.moves(t, "main", 6500)
	w.plansNothing("after a failover")

	// What the older provider had shown is in the configuration.
	w.configure(released("port = 6379"))
	w.plansNothing("with the port of the older state")
	w.configure(released("port = 6379") + "output \"port\" {\n value = redoubt_cluster.main.port\n }\n")
	w.apply()
	if port := w.must("output", "port"); port != "6500" {
		t.Errorf("configurations read the port %s, and the primary's is 6500", port)
	}
	c.moves(t, "main", 6600)
	w.configure(released("port = 6379"))
	w.apply()
	w.plansNothing("after another failover")
	w.configure(released("port = 0"))
	w.plansNothing("with any port")
	w.configure(released("port = 7000"))
	if out, code := w.start("plan", "-detailed-exitcode", "-no-color").end(); code != 2 || !strings.Contains(out, "must be replaced") {
		t.Errorf("a port that it never had takes another cluster: exit code %d\n%s", code, out)
	}
}

// A snapshot, which may begin at any time, is no drift. The data source shows it.
func TestSnapshotIsNoDrift(t *testing.T) {
	t.Parallel()
	c := startControl(t)
	config := cluster("") + "\noutput \"whole\" {\n value = redoubt_cluster.main\n }\n"
	w := c.newWorkspace(t, config)
	w.apply()
	c.observes(t, "main", func(s *spec.ClusterStatus) { s.Status = spec.Snapshotting })
	w.plansNothing("during a snapshot")
	w.configure(config + "data \"redoubt_cluster\" \"main\" {\n name = \"main\"\n }\noutput \"now\" {\n value = data.redoubt_cluster.main.status\n }\n")
	w.apply()
	if got := w.must("output", "-raw", "now"); got != "snapshotting" {
		t.Errorf("the data source says %q", got)
	}
}

func TestIsWish(t *testing.T) {
	observed := []int64{6500, 6520}
	for _, k := range []struct {
		port types.Int64
		want bool
	}{
		{types.Int64Null(), false}, {types.Int64Value(0), false}, {types.Int64Value(6520), false},
		{types.Int64Value(6379), true}, {types.Int64Unknown(), true},
	} {
		if got := isWish(k.port, observed); got != k.want {
			t.Errorf("%s is a wish: %t", k.port, got)
		}
	}
}

// What others change between a plan and its apply stays, and is seen by the next plan.
func TestOthersChangeWhatWasPlanned(t *testing.T) {
	t.Parallel()
	c := startControl(t)
	w := c.newWorkspace(t, cluster(""))
	w.apply()
	w.configure(cluster(`tags = { team = "shop" }`))
	w.must("plan", "-no-color", "-out=plan")
	now, err := c.client.Clusters.Get(t.Context(), "main")
	if err == nil {
		now, err = c.client.Clusters.Patch(t.Context(), "main", now.Version, map[string]any{"engine_version": lasting, "num_replicas_per_shard": 3, "description": "theirs"})
	}
	if err == nil {
		err = c.client.Wait(t.Context(), now.Operation, nil)
	}
	if err != nil {
		t.Fatal(err)
	}
	w.must("apply", "-no-color", "plan")
	if now, err = c.client.Clusters.Get(t.Context(), "main"); err != nil || now.Spec.NumReplicasPerShard != 3 || now.Spec.Tags["team"] != "shop" {
		t.Errorf("the cluster: %+v, %v", now, err)
	}
	if out, code := w.start("plan", "-detailed-exitcode", "-no-color").end(); code != 2 || !strings.Contains(out, "num_replicas_per_shard = 3 -> 1") {
		t.Errorf("the next plan: exit code %d\n%s", code, out)
	}
}
