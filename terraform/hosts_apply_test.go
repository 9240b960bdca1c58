package terraform_test

import (
	"path/filepath"
	"testing"
)

// hostsWithLateBinary takes the checksum from a resource, so that it is unknown in every plan that changes it.
const hostsWithLateBinary = `
variable "sha256" {
  default = "01"
}

variable "engines" {
  type    = map(object({ url = string, sha256 = string }))
  default = {}
}

resource "terraform_data" "upload" {
  input = var.sha256
}

module "hosts" {
  source = "../aws/modules/hosts"
  platform = {
    name                 = "shop"
    region               = "ap-northeast-1"
    account_id           = "123456789012"
    partition            = "aws"
    vpc_id               = "vpc-1"
    subnet_ids           = { "ap-northeast-1a" = "subnet-1" }
    ami_id               = "ami-1"
    binary               = { url = "s3://artifacts/redoubt", sha256 = terraform_data.upload.output }
    artifact_object_arns = []
    etcd                 = { endpoints = ["https://etcd-0.shop.internal:2379"], own = true, security_group_id = "sg-1" }
    store                = { url = "s3://shop/prod", region = "ap-northeast-1" }
    certificate          = { ca_arn = "arn:of-ca" }
    kms_key_arn          = "arn:of-key"
    log_group_name       = "machines"
    log_group_arn        = "arn:of-logs"
    metrics_namespace    = "Redoubt/shop"
    session_manager      = false
  }
  hosts_per_az              = 1
  instance_type             = "r7g.large"
  memory_percent            = 85
  root_volume_size          = 50
  ports                     = { first = 6379, last = 6479 }
  template_arn              = "arn:of-template"
  engines                   = var.engines
  client_security_group_ids = []
  client_cidrs              = []
  drain_seconds             = 240
}
`

func TestHostsRefuseUnknownBinaryWithoutEngines(t *testing.T) {
	t.Parallel()
	const folder = "probe"
	b := newBenchInTokyo(t)
	write(t, filepath.Join(b.dir, folder, "main.tf"), hostsWithLateBinary)
	b.mustRun(t, folder, "init", "-no-color", "-backend=false")
	b.mustRun(t, folder, "apply", "-auto-approve", "-no-color")

	// Both of the manual's ways to change the binary stay open.
	b.mustRun(t, folder, "plan", "-no-color", "-var=sha256=02", `-var=engines={ v1 = { url = "s3://artifacts/v1", sha256 = "01" } }`)
	b.mustRun(t, folder, "plan", "-no-color", "-var=sha256=02", "-replace=module.hosts.terraform_data.first_binary")

	b.wantRefusal(t, folder, "redoubt_binary is unknown until the apply", "-var=sha256=02")
}
