//go:build aws

package terraform_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// motoDrift are the changes that a plan shows right after an apply, because moto does not return what it was given.
// testdata/moto/server.py has the requests that it cannot handle at all.
var motoDrift = []string{
	// Dropped.
	"aws_kms_key.rotation_period_in_days",
	"aws_s3_access_point.tags_all",
	"aws_s3_bucket.tags",
	"aws_s3_bucket.tags_all",
	"aws_vpc_security_group_egress_rule.description",
	"aws_vpc_security_group_ingress_rule.description",
	// Invented.
	"aws_autoscaling_lifecycle_hook.notification_target_arn",
	"aws_autoscaling_lifecycle_hook.role_arn",
}

func TestRealProviderAppliesExamples(t *testing.T) {
	t.Parallel()
	examples := map[string]struct {
		prepare    func(*motoRun)
		instances  int
		defaultTag string // the value of Deployment
		operate    func(*motoRun)
	}{
		"aws-servers": {instances: 3, defaultTag: "redoubt", prepare: func(*motoRun) {}, operate: operateServers},
		"aws-complete": {instances: 8, defaultTag: "redoubt-redoubt", prepare: func(r *motoRun) {
			r.write("test.auto.tfvars", `isolation = "on"`)
		}},
		"existing-etcd": {instances: 5, prepare: func(r *motoRun) {
			r.write("test.auto.tfvars.json", string(r.account("network")))
		}},
	}
	folders, err := os.ReadDir("examples")
	if err != nil {
		t.Fatal(err)
	}
	for _, entry := range folders {
		folder := filepath.Join("examples", entry.Name())
		if !strings.Contains(readFile(t, folder, "main.tf"), `provider "aws"`) {
			continue
		}
		t.Run(entry.Name(), func(t *testing.T) {
			t.Parallel()
			example, ok := examples[entry.Name()]
			if !ok {
				t.Fatal("add this example to the table")
			}
			r := newMotoRun(t, folder)
			example.prepare(r)
			r.terraform("init")
			r.terraform("plan", "-out=plan")
			r.terraform("apply", "plan")

			instances := 0
			for id, tags := range r.machines() {
				if strings.HasPrefix(id, "i-") {
					instances++
				}
				if tags["Deployment"] != example.defaultTag {
					t.Errorf("%s lacks the provider's default tags: %v", id, tags)
				}
			}
			if instances != example.instances {
				t.Errorf("%d instances are running, want %d", instances, example.instances)
			}
			r.planOnly()
			if example.operate != nil {
				example.operate(r)
			}

			r.terraform("destroy", "-auto-approve", "-refresh=false")
			if left := r.machines(); len(left) > 0 {
				t.Errorf("left after destroy: %v", left)
			}
		})
	}
}

// The changes that this test allows are those that CHANGELOG.md and the upgrade notes of release 880de4ed announce.
func TestRealProviderUpgradesInPlace(t *testing.T) {
	t.Parallel()
	const earlier = "fe63f3a"
	r := newMotoRun(t, "examples/aws-complete")
	if err := os.RemoveAll(filepath.Join(r.bench.dir, "aws")); err != nil {
		t.Fatal(err)
	}
	archive := filepath.Join(t.TempDir(), "modules.tar")
	r.output("git", "-C", testenv.Root(t), "archive", "--output", archive, earlier+":terraform", "aws")
	r.output("tar", "-C", r.bench.dir, "-xf", archive)
	r.terraform("init")
	r.terraform("apply", "-auto-approve")

	r.bench.copyTree(t)
	r.terraform("init")
	announced := []string{
		"aws_s3_bucket_policy.policy",
		"aws_launch_template.user_data", // the control plane's, for backup_state
		"create terraform_data",         // where each etcd member is
		"aws_launch_template.tag_specifications", "aws_autoscaling_group.launch_template", "aws_autoscaling_group.tag",
		"aws_autoscaling_group.capacity_reservation_specification", // not configured; differs only in the JSON plan of an updated group
	}
	r.planOnly(announced...)

	// A change to etcd's instances would stop all members at once.
	r.write("shards_override.tf", "module \"redoubt\" {\n  shards_per_etcd = 32\n  etcd_instance_type = null\n}\n")
	r.planOnly(append(announced, "aws_ebs_volume.size")...)
}
