package terraform_test

import (
	"path/filepath"
	"testing"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// eightInstances takes a subnet from a resource, so that it is unknown in every plan that changes it.
const eightInstances = `
variable "cluster_keys" {
  type    = set(string)
  default = ["shop"]
}

variable "multi_region_key" {
  default = "primary"
}

variable "primary_key_arn" {
  type    = string
  default = null
}

variable "first_zone" {
  default = "ap-northeast-1a"
}

variable "late_subnet" {
  default = "subnet-3"
}

resource "terraform_data" "subnet" {
  input = var.late_subnet
}

locals {
  sha256 = "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"
}

module "redoubt" {
  source           = "../aws"
  redoubt_binary   = { url = "s3://artifacts/redoubt", sha256 = local.sha256 }
  etcd_binary      = { url = "s3://artifacts/etcd.tar.gz", sha256 = local.sha256 }
  cluster_keys     = var.cluster_keys
  multi_region_key = var.multi_region_key
  primary_key_arn  = var.primary_key_arn
  existing_vpc = {
    vpc_id          = "vpc-1"
    route_table_ids = []
    subnet_ids      = { (var.first_zone) = "subnet-1", "ap-northeast-1c" = "subnet-2", "ap-northeast-1d" = terraform_data.subnet.output }
  }
}
`

func TestEightInstancesRefusePlansThatLoseData(t *testing.T) {
	testenv.Exhaustive(t)
	t.Parallel()
	const folder, protected = "probe", "has lifecycle.prevent_destroy set"
	b := newBenchInTokyo(t)
	write(t, filepath.Join(b.dir, folder, "main.tf"), eightInstances)
	b.mustRun(t, folder, "init", "-no-color", "-backend=false")
	b.mustRun(t, folder, "apply", "-auto-approve", "-no-color")

	b.wantRefusal(t, folder, protected, "-var=cluster_keys=[]")
	b.wantRefusal(t, folder, protected, "-var=multi_region_key=off")
	b.wantRefusal(t, folder, "etcd-0 would leave subnet-1 in ap-northeast-1a", "-var=first_zone=ap-northeast-1b")
	b.wantRefusal(t, folder, "subnet is unknown until the apply", "-var=late_subnet=subnet-4")

	// The manual's ways to make these changes stay open.
	b.mustRun(t, folder, "state", "rm", `module.redoubt.module.storage.aws_kms_key.cluster["shop"]`, "module.redoubt.terraform_data.multi_region_key_in_use")
	b.mustRun(t, folder, "plan", "-no-color", "-var=cluster_keys=[]", "-var=multi_region_key=off",
		"-var=first_zone=ap-northeast-1b", `-replace=module.redoubt.module.etcd.terraform_data.place["etcd-0"]`)
}

func TestEightInstancesKeepTheReplicaOfAKey(t *testing.T) {
	testenv.Exhaustive(t)
	t.Parallel()
	const folder, replica = "probe", "-var=multi_region_key=replica"
	const primary = "-var=primary_key_arn=arn:aws:kms:eu-central-1:123456789012:key/mrk-"
	b := newBenchInTokyo(t)
	write(t, filepath.Join(b.dir, folder, "main.tf"), eightInstances)
	b.mustRun(t, folder, "init", "-no-color", "-backend=false")
	b.mustRun(t, folder, "apply", "-auto-approve", "-no-color", replica, primary+"1")
	b.wantRefusal(t, folder, "has lifecycle.prevent_destroy set", replica, primary+"2")
}
