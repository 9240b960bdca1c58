package provider

import (
	"fmt"
	"strings"
	"testing"

	"github.com/hashicorp/terraform-plugin-framework/types"

	"github.com/redoubtdb/redoubt/test/testenv"
)

func fromMemoryDB(defaults, arguments string) string {
	return `provider "redoubt" {
		default_tags { tags = { ` + defaults + ` } }
	}
	resource "redoubt_cluster" "main" {
		name                 = "main"
		acl_name             = redoubt_acl.main.id
		engine               = "valkey"
		parameter_group_name = "default.memorydb-valkey7"
		snapshot_arns        = ["arn:aws:s3:::exports/shop-0001.rdb"]
		data_tiering         = false
		tags                 = { team = "shop" }
		` + arguments + `
	}
	resource "redoubt_acl" "main" { name = "main" }
	resource "redoubt_parameter_group" "main" { name = "main" }
	resource "redoubt_snapshot" "main" {
		name         = "main"
		cluster_name = redoubt_cluster.main.id
		tags         = { of = redoubt_cluster.main.id }
	}
	` + user("app", "on", `type = "no-password-required"`)
}

func TestConfigurationOfMemoryDB(t *testing.T) {
	testenv.Exhaustive(t)
	t.Parallel()
	c := startControl(t)
	const first = "node_type = \"db.t4g.small\"\nengine_version = \"7.2\""
	w := c.newWorkspace(t, fromMemoryDB("", first))
	for _, k := range []struct{ defaults, arguments, done, want string }{
		{`team = "all", stage = "test"`, first, "5 added", "2GiB 1.2.0 map[stage:test team:shop] map[stage:test team:all]"},
		{`stage = "prod"`, first, "5 changed", "2GiB 1.2.0 map[stage:prod team:shop] map[stage:prod]"},
		{"", "node_type = \"db.r7g.large\"\nengine_version = \"1.3.0\"", "5 changed", "19GiB 1.3.0 map[team:shop] map[]"},
	} {
		w.configure(fromMemoryDB(k.defaults, k.arguments))
		if out := w.apply(); !strings.Contains(out, k.done) {
			t.Errorf("want %s: %s", k.done, out)
		}
		if k.done == "5 added" { // default tags are none of an imported resource's own
			w.must("state", "rm", "redoubt_acl.main")
			w.must("import", "redoubt_acl.main", "main")
		}
		w.empty()
		made, err1 := c.client.Clusters.Get(t.Context(), "main")
		app, err2 := c.client.Users.Get(t.Context(), "app")
		if err1 != nil || err2 != nil {
			t.Fatal(err1, err2)
		}
		s := made.Spec
		if got := fmt.Sprintln(s.NodeMemory, s.EngineVersion, s.Tags, app.Spec.Tags, s.SnapshotURIs); got != k.want+" [s3://exports/shop-0001.rdb]\n" {
			t.Errorf("got %swant %s", got, k.want)
		}
	}

	for config, wants := range map[string][]string{
		fromMemoryDB("", `node_type = "db.r6gd.xlarge"
			security_group_ids = ["sg-1"]
			subnet_group_name = "private"
			auto_minor_version_upgrade = true`): {"set a `node_memory`", "client_security_group_ids", "availability_zones", "set `engine_version`"},
		fromMemoryDB("", ""): {"Is required: the total memory of each node"},
		user("app", "on", "type = \"password\"\npasswords = [\"a long password 1\"]"): {"Rename `passwords` to `passwords_wo`"},
	} {
		w.configure(config)
		out, code := w.start("plan", "-no-color").end()
		for _, want := range wants {
			if code == 0 || !strings.Contains(out, want) {
				t.Errorf("exit code %d, want %q: %s", code, want, out)
			}
		}
	}
}

func TestOnlyAnotherPastReplaces(t *testing.T) {
	state := restoreModel{RestoreFrom: types.StringValue("shop"), RestoreAt: types.StringValue("-10m"), RestoredTo: types.StringValue("2026-12-18T14:31:59Z")}
	for _, k := range [][3]string{
		{"shop", "-10m", "[]"}, {"", "", "[]"}, {"shop", "2026-12-18T14:31:59Z", "[]"}, {"shop", "-11m", "[restore_at]"}, {"bank", "-10m", "[restore_from]"},
	} {
		if got := restoredAnew(&state, &restoreModel{RestoreFrom: textOrNull(k[0]), RestoreAt: textOrNull(k[1])}); got.String() != k[2] {
			t.Errorf("%q: %s", k, got)
		}
	}
}
