package provider

import (
	"context"
	"regexp"
	"testing"

	"github.com/hashicorp/terraform-plugin-testing/helper/resource"
	"github.com/hashicorp/terraform-plugin-testing/knownvalue"
	"github.com/hashicorp/terraform-plugin-testing/plancheck"
	"github.com/hashicorp/terraform-plugin-testing/statecheck"

	"github.com/redoubtdb/redoubt/control/api"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
)

func stamped(prefix string) *regexp.Regexp {
	return regexp.MustCompile("^" + prefix + `\d{18}[0-9a-f]{8}$`)
}

// words matches a text however Terraform has broken its lines.
func words(text string) *regexp.Regexp {
	return regexp.MustCompile(regexp.MustCompile(`\s+`).ReplaceAllString(regexp.QuoteMeta(text), `[\s│]+`))
}

func TestRefusedWhenPlanned(t *testing.T) {
	t.Parallel()
	c := startControl(t)
	var all []resource.TestStep
	for _, k := range []struct{ config, want string }{
		{cluster("num_shards = 501"), "num_shards = 501"},
		{cluster("num_shards = 0"), "Must be between 1 and 500, not 0."},
		{cluster("num_shards = 2\ncluster_mode = \"disabled\""), `Must be "enabled" for 2 shards`},
		{cluster("num_replicas_per_shard = 9"), "Must be between 0 and 5, not 9."},
		{cluster("port = 80"), "Must be between 1024 and 65535"},
		{cluster(`snapshot_window = "late"`), "Must be a UTC time range"},
		{cluster("maintenance_window = \"mon:05:00-mon:06:00\"\nsnapshot_window = \"05:30-06:30\""), "Must not overlap the maintenance window"},
		{cluster(`engine_version = "newest"`), `Must be a version such as v1.4.0, not "newest".`},
		{cluster(`engine_version = ""`), "string length must be at least 1"},
		{cluster(`name_prefix = "x-"`), `"name_prefix" cannot be specified when "name" is specified`},
		{cluster(`final_snapshot_name = "Last"`), "Must begin with a lowercase letter"},
		{cluster("final_snapshot_name = \"last\"\nskip_final_snapshot = true"), "Cannot be combined with final_snapshot_name"},
		{cluster("snapshot_name = \"s\"\nsnapshot_uris = [\"s3://b/x.rdb\"]"), "not both"},
		{cluster(`snapshot_uris = ["s3://b/x.rdb", "http://b/x"]`), "Must be an RDB file such as"},
		{cluster(`availability_zones = ["a", "b c"]`), `not "b c".`},
		{cluster(`tags = { "" = "x" }`), "the key must have 1 to 128 characters"},
		{words("1GiB").ReplaceAllString(cluster(""), "plenty"), `is not a size such as 8MiB or 256mb.`},
		{user("app", "on +@reed", passwords(1, "a long password 1")), "no such category"},
		{user("app", "on >secret", passwords(1, "a long password 1")), "Must not have passwords"},
		{user("app", "on +@read", passwords(1, "short")), "Must have 16 to 128 bytes, not 5."},
		{user("app", "on +@read", passwords(1, "a long password 1", "a long password 1")), "Is the same as the first."},
		{user("app", "on +@read", `type = "password"`), `Set one or two passwords, or use type "oidc" or "no-password-required".`},
		{user("app", "on +@read", `type = "iam"`), `use "oidc" with a registered issuer`},
		{user("app", "on +@read", `type = "token"`), `Must be "password", "oidc" or "no-password-required", not "token".`},
		{user("app", "on +@read", "type = \"no-password-required\"\npasswords_wo_version = 1\npasswords_wo = [\"a long password 1\"]"), "Must not be set when authentication is"},
		{user("app", "on +@read", "type = \"password\"\npasswords_wo = [\"a long password 1\"]"), "passwords_wo_version"},
		{`resource "redoubt_parameter_group" "g" {
			name = "g"
			parameter {
				name  = "timeout"
				value = "soon"
			}
		}`, `timeout: must be a whole number between 0 and 2147483647, not "soon".`},
		{`resource "redoubt_parameter_group" "g" {
			name = "g"
			parameter {
				name  = "maxmemory"
				value = "1gb"
			}
		}`, "it follows from the cluster's node_memory"},
		{`resource "redoubt_acl" "a" { name = "-a" }`, "Must begin with a lowercase letter"},
		{`resource "redoubt_acl" "a" { name_prefix = "much-too-long-to-begin-a-name" }`, "Must have at most 40 characters"},
		{`resource "redoubt_acl" "a" {
			name       = "a"
			user_names = ["Ada"]
		}`, "Must begin with a lowercase letter"},
	} {
		all = append(all, resource.TestStep{Config: k.config, PlanOnly: true, ExpectError: words(k.want)})
	}
	c.steps(t, all...)
}

func TestRefusedByTheControlPlane(t *testing.T) {
	t.Parallel()
	c := startControl(t)
	c.steps(t,
		resource.TestStep{Config: regexp.MustCompile("open-access").ReplaceAllString(cluster(""), "nobody"), ExpectError: words("There is no acls/nobody: create it first.")},
		resource.TestStep{Config: regexp.MustCompile("open-access").ReplaceAllString(cluster(""), "nobody"), ExpectError: regexp.MustCompile(`acl_name += "nobody"`)},
		resource.TestStep{Config: `data "redoubt_cluster" "x" { name = "nowhere" }`, ExpectError: words("Cluster nowhere could not be read")},
	)
}

// TestEngines: one that no host has is refused; one that was asked for and not begun is
// taken back.
func TestEngines(t *testing.T) {
	t.Parallel()
	c := startControl(t)
	engine := func(v string) string { return cluster(`engine_version = "` + v + `"`) }
	const unknown = "No host has engine 9.9.9; available: 1.0.0, 1.2.0, 1.3.0."
	c.steps(t,
		resource.TestStep{Config: engine("9.9.9"), ExpectError: words(unknown)},
		resource.TestStep{Config: engine("9.9.9"), ExpectError: regexp.MustCompile(`engine_version += "9.9.9"`)},
		resource.TestStep{Config: cluster(""), ConfigStateChecks: []statecheck.StateCheck{value(main, "engine_version", knownvalue.StringExact("1.2.0"))}},
		resource.TestStep{Config: engine("9.9.9"), ExpectError: words(unknown)},
		resource.TestStep{PreConfig: func() { c.failing("clusters/main", "there is no room") }, Config: engine("1.3.0"), ExpectError: words("failed: there is no room")},
		resource.TestStep{PreConfig: func() { c.failing("clusters/main", "") }, Config: engine("1.2.0"),
			ConfigStateChecks: []statecheck.StateCheck{value(main, "engine_version", knownvalue.StringExact("1.2.0"))}},
		resource.TestStep{Config: engine("1.3.0")},
		resource.TestStep{Config: engine("1.2.0"), PlanOnly: true, ExpectError: words("Cannot be downgraded from 1.3.0 to 1.2.0")},
	)
}

// Neither an automatic upgrade nor its rollback leaves a plan, and engine_version can ask for the rollback.
func TestUpgradeAndRollback(t *testing.T) {
	t.Parallel()
	c := startControl(t)
	engine := func(version string) {
		now, err := c.client.Clusters.Get(t.Context(), "main")
		if err == nil {
			now, err = c.client.Clusters.Patch(t.Context(), "main", now.Version, map[string]any{"engine_version": version})
		}
		if err == nil {
			err = c.client.Wait(t.Context(), now.Operation, nil)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	held := func(obstacle string) {
		c.observes(t, "main", func(s *spec.ClusterStatus) {
			s.Upgrade = spec.UpgradeStatus{PreviousEngineVersion: "1.2.0", RollbackObstacle: obstacle, Waiting: "level 12 waits"}
		})
	}
	back := cluster(`engine_version = "1.2.0"`)
	c.steps(t,
		resource.TestStep{Config: cluster("")},
		resource.TestStep{PreConfig: func() { engine("1.3.0"); held("") }, Config: cluster(""), PlanOnly: true},
		resource.TestStep{PreConfig: func() { held("a stand-in") }, Config: back, PlanOnly: true, ExpectError: words("rolled back to 1.2.0: a stand-in")},
		resource.TestStep{PreConfig: func() { held("") }, Config: back, ConfigPlanChecks: action(main, plancheck.ResourceActionUpdate)},
	)
}

// incompleteFiles is a bucket in which every file exists, and is one of several.
type incompleteFiles struct{ api.Data }

func (incompleteFiles) CheckFiles(context.Context, []string) (refused, missing spec.Problems, err error) {
	return nil, nil, nil
}

func (incompleteFiles) CheckComplete(context.Context, []string) (spec.Problems, error) {
	return spec.Problems{{Path: "snapshot_uris", Message: "the set of files is incomplete"}}, nil
}

func TestIncompleteFilesCanBeAllowed(t *testing.T) {
	t.Parallel()
	const files = "snapshot_uris = [\"s3://sharded/0000.rdb\"]\n"
	startControlOn(t, incompleteFiles{}, hosts{}, api.Access{}).steps(t,
		resource.TestStep{Config: cluster(files), PlanOnly: true, ExpectError: words("files is incomplete")},
		resource.TestStep{Config: cluster(files + "allow_incomplete = true")},
		resource.TestStep{Config: cluster(files), ConfigPlanChecks: action(main, plancheck.ResourceActionUpdate)},
	)
}

func TestReplacementIsRefused(t *testing.T) {
	t.Parallel()
	c := startControl(t)
	c.steps(t,
		resource.TestStep{Config: cluster("")},
		resource.TestStep{Config: cluster("tls_enabled = false"), PlanOnly: true, ExpectError: words("The cluster's data would be lost")},
		resource.TestStep{Config: cluster("snapshot_uris = []"), ConfigPlanChecks: action(main, plancheck.ResourceActionUpdate)}, // still none
		resource.TestStep{Config: cluster("port = 7000"), PlanOnly: true, ExpectError: words("Set final_snapshot_name and apply that")},
		resource.TestStep{Config: cluster("port = 7000\nfinal_snapshot_name = \"last\""), PlanOnly: true, ExpectError: words("not yet in the state")},
		resource.TestStep{Config: cluster(`engine_version = "1.0.0"`), PlanOnly: true, ExpectError: words("Cannot be downgraded from 1.2.0 to 1.0.0")},
		resource.TestStep{Config: cluster(`final_snapshot_name = "last"`)},
		resource.TestStep{Config: cluster("port = 7000\nfinal_snapshot_name = \"last\""), ConfigPlanChecks: action(main, plancheck.ResourceActionReplace)},
		// The name is taken now, by the snapshot of the cluster before.
		resource.TestStep{Config: cluster("port = 7001\nfinal_snapshot_name = \"last\""), PlanOnly: true, ExpectError: words("The final snapshot already exists")},
		resource.TestStep{Config: cluster("port = 7001\nprevent_data_loss = false\nfinal_snapshot_name = \"later\""), PlanOnly: true, ExpectError: words("`redoubt snapshot delete last`")},
		resource.TestStep{Config: cluster("port = 7000\nprevent_data_loss = false")},
		resource.TestStep{Config: cluster("port = 7001\nprevent_data_loss = false"), ConfigPlanChecks: action(main, plancheck.ResourceActionReplace)},
	)
	if _, err := c.client.Snapshots.Get(t.Context(), "last"); err != nil {
		t.Error(err)
	}
}

func TestGeneratedNames(t *testing.T) {
	t.Parallel()
	c := startControl(t)
	const all = `
		resource "redoubt_acl" "prefixed" { name_prefix = "a-" }
		resource "redoubt_acl" "nameless" {}
		resource "redoubt_cluster" "prefixed" {
			name_prefix       = "c-"
			node_memory       = "64MiB"
			acl_name          = redoubt_acl.prefixed.name
			prevent_data_loss = false
		}`
	c.steps(t,
		resource.TestStep{Config: all, Check: resource.ComposeTestCheckFunc(
			resource.TestMatchResourceAttr("redoubt_acl.prefixed", "name", stamped("a-")),
			resource.TestMatchResourceAttr("redoubt_acl.nameless", "name", stamped("terraform-")),
			resource.TestMatchResourceAttr("redoubt_cluster.prefixed", "name", stamped("c-")),
		)},
		resource.TestStep{ResourceName: "redoubt_acl.prefixed", ImportState: true, ImportStateVerify: true},
		resource.TestStep{ResourceName: "redoubt_cluster.prefixed", ImportState: true, ImportStateVerify: true, ImportStateVerifyIgnore: []string{"prevent_data_loss", "port"}},
	)
}

func TestValuesThatAreNotKnownYet(t *testing.T) {
	t.Parallel()
	c := startControl(t)
	config := func(n string) string {
		return `
		resource "terraform_data" "v" {
			triggers_replace = "` + n + `"
			input = { name = "main", memory = "1GiB", acl = "open-access", window = "05:00-06:00", zone = "a", replicas = "` + n + `", value = "` + n + `0", type = "no-password-required" }
		}
		resource "redoubt_cluster" "main" {
			name                   = terraform_data.v.output.name
			node_memory            = terraform_data.v.output.memory
			acl_name               = terraform_data.v.output.acl
			num_replicas_per_shard = terraform_data.v.output.replicas
			snapshot_window        = terraform_data.v.output.window
			maintenance_window     = "mon:01:00-mon:02:00"
			availability_zones     = [terraform_data.v.output.zone, "b", "c"]
			tags                   = { zone = terraform_data.v.output.zone }
			prevent_data_loss      = false
		}
		resource "redoubt_user" "app" {
			user_name     = terraform_data.v.output.name
			access_string = "on ~${terraform_data.v.output.zone}:* +@read"
			authentication_mode {
				type = terraform_data.v.output.type
			}
		}
		resource "redoubt_acl" "app" {
			name       = "app"
			user_names = [redoubt_user.app.user_name]
		}
		resource "redoubt_parameter_group" "g" {
			name = "g"
			parameter {
				name  = "timeout"
				value = terraform_data.v.output.value
			}
		}`
	}
	c.steps(t,
		resource.TestStep{Config: config("1"), ConfigStateChecks: []statecheck.StateCheck{value(main, "num_replicas_per_shard", knownvalue.Int64Exact(1))}},
		resource.TestStep{Config: config("2"), ConfigStateChecks: []statecheck.StateCheck{value(main, "num_replicas_per_shard", knownvalue.Int64Exact(2))}},
	)
}

func TestGoneAndFound(t *testing.T) {
	t.Parallel()
	c := startControl(t)
	c.steps(t,
		resource.TestStep{Config: cluster("")},
		resource.TestStep{
			PreConfig: func() {
				gone, err := c.client.Clusters.Delete(t.Context(), "main")
				if err == nil {
					err = c.client.Wait(t.Context(), gone.Operation, nil)
				}
				if err != nil {
					t.Error(err)
				}
			},
			Config: cluster(""), ConfigPlanChecks: action(main, plancheck.ResourceActionCreate),
		},
		// One that is being deleted is waited for, then made again.
		resource.TestStep{
			PreConfig: func() {
				c.hold("clusters/main")
				if _, err := c.client.Clusters.Delete(t.Context(), "main"); err != nil {
					t.Error(err)
				}
			},
			Config: cluster(""), PlanOnly: true, ExpectNonEmptyPlan: true,
		},
		resource.TestStep{PreConfig: func() { c.release("clusters/main") }, Config: cluster("")},
		// What others change is shown, and put right.
		resource.TestStep{
			PreConfig: func() {
				now, err := c.client.Clusters.Get(t.Context(), "main")
				if err == nil {
					now, err = c.client.Clusters.Patch(t.Context(), "main", now.Version, map[string]any{"num_replicas_per_shard": 3})
				}
				if err == nil {
					err = c.client.Wait(t.Context(), now.Operation, nil)
				}
				if err != nil {
					t.Error(err)
				}
			},
			Config: cluster(""), ConfigPlanChecks: action(main, plancheck.ResourceActionUpdate),
		},
	)
}

func TestSomebodyElsesIsNotTakenOver(t *testing.T) {
	t.Parallel()
	c := startControl(t)
	in := wire.UserInput{Name: "app", AccessString: "on ~* +@write", Authentication: "no-password-required"}
	if _, err := c.client.Users.Create(t.Context(), in); err != nil {
		t.Fatal(err)
	}
	c.steps(t, resource.TestStep{Config: user("app", "on ~* +@read", `type = "no-password-required"`), ExpectError: words("To manage it with Terraform, import it")})
}
