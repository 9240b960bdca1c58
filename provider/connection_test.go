package provider

import (
	"crypto/sha256"
	"encoding/hex"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/terraform-plugin-framework/types"

	"github.com/redoubtdb/redoubt/control/spec"
)

func TestConnectionURI(t *testing.T) {
	text := func(s string) types.String {
		if s == "" {
			return types.StringNull()
		}
		return types.StringValue(s)
	}
	for _, x := range []struct {
		address, user, password string
		tls                     bool
		want                    string
	}{
		{"10.0.0.1", "app", "a long password 1", true, "rediss://app:a%20long%20password%201@10.0.0.1:6379"},
		{"shop.internal", "app", "/?#[]@:%", false, "redis://app:%2F%3F%23%5B%5D%40%3A%25@shop.internal:6379"},
		{"fd00::1", "", "secret", true, "rediss://:secret@[fd00::1]:6379"},
		{"10.0.0.1", "guest", "", true, "rediss://guest:@10.0.0.1:6379"},
		{"10.0.0.1", "", "", false, "redis://10.0.0.1:6379"},
	} {
		m := connectionModel{UserName: text(x.user), Password: text(x.password), TLSEnabled: types.BoolValue(x.tls)}
		if got := m.uri(spec.Endpoint{Address: x.address, Port: 6379}); got != x.want {
			t.Errorf("%s as %q: %s, want %s", x.address, x.user, got, x.want)
		}
	}
}

// A connection waits for its cluster, reaches what takes ephemeral values, and is
// neither in plans, nor in the state, nor in logs.
func TestConnection(t *testing.T) {
	t.Parallel()
	c := startControl(t)
	const password = "never to be seen"
	const login = "rediss://app:never%20to%20be%20seen@"
	w := c.newWorkspace(t, cluster("engine_version = \""+lasting+"\"")+`
		variable "password" {
			type      = string
			ephemeral = true
		}
		ephemeral "redoubt_connection" "app" {
			cluster_name = redoubt_cluster.main.id
			user_name    = "app"
			password     = var.password
		}
		`+user("witness", "on ~* +@all", "type = \"password\"\npasswords_wo = [ephemeral.redoubt_connection.app.uri, ephemeral.redoubt_connection.app.reader_uri]\npasswords_wo_version = 1"))
	w.env = append(w.env, "TF_VAR_password="+password, "TF_LOG=TRACE", "TF_LOG_PATH="+filepath.Join(w.dir, "log"), "TF_LOG_SDK_PROTO_DATA_DIR=")
	out := w.must("plan", "-no-color", "-out=plan") + w.must("apply", "-no-color", "plan") + w.must("show", "-no-color", "-json")
	w.empty()
	u, err := c.store.Users.Get(t.Context(), "witness")
	if err != nil {
		t.Fatal(err)
	}
	for _, uri := range []string{login + "db.test:6379", login + "db.test:6380"} {
		if sum := sha256.Sum256([]byte(uri)); !slices.Contains(u.Spec.PasswordHashes, hex.EncodeToString(sum[:])) {
			t.Errorf("what took the URIs has not %s", uri)
		}
	}
	for name, text := range map[string]string{
		"the output": out, "the state": w.read("terraform.tfstate"), "the plan": w.read("plan"), "Terraform's log": w.read("log"), "the control plane's log": c.log.String(),
	} {
		if strings.Contains(text, password) || strings.Contains(text, login) {
			t.Errorf("the password is in %s", name)
		}
	}
	if !strings.Contains(w.read("log"), "redoubt_connection") {
		t.Error("nothing of the connection is in the log, so this proves nothing")
	}
	w.write("main.tf", strings.Replace(w.read("main.tf"), "redoubt_cluster.main.id", `"other"`, 1))
	if out, code := w.start("plan", "-no-color").end(); code != 1 || !strings.Contains(out, "There is no cluster other") {
		t.Errorf("a connection to what is not there: exit code %d\n%s", code, out)
	}
}

// A connection to a cluster that nothing serves does not keep the change that mends it from being
// planned and applied, and then has the address.
func TestConnectionOfWhatIsMended(t *testing.T) {
	t.Parallel()
	c := startControl(t)
	w := c.newWorkspace(t, cluster("engine_version = \""+lasting+"\"")+`
		ephemeral "redoubt_connection" "app" {
			cluster_name = redoubt_cluster.main.id
			user_name    = "app"
		}
		`+user("witness", "on ~* +@all", "type = \"password\"\npasswords_wo = [ephemeral.redoubt_connection.app.uri]\npasswords_wo_version = 1"))
	w.must("apply", "-auto-approve", "-no-color")
	unserved := spec.ClusterStatus{Status: spec.Modifying, Reason: "no host in any az", Shards: []spec.ShardStatus{}}
	if err := c.store.Clusters.SetStatus(t.Context(), c.fence, "main", encode(unserved)); err != nil {
		t.Fatal(err)
	}
	w.write("main.tf", strings.NewReplacer("passwords_wo_version = 1", "passwords_wo_version = 2", "node_memory ", "num_replicas_per_shard = 2\nnode_memory ").Replace(w.read("main.tf")))
	if out := w.must("apply", "-auto-approve", "-no-color"); !strings.Contains(out, "has no endpoint yet") || !strings.Contains(out, "No host in any az") {
		t.Errorf("nothing is said of it:\n%s", out)
	}
	w.empty()
}
