package terraform_test

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/test/awsstub"
)

// deployment is the storage, and a disk that stands for all that uses it.
const deployment = `
terraform {
  required_providers {
    aws = { source = "hashicorp/aws" }
  }
}

variable "force_destroy" {
  type    = bool
  default = false
}

module "storage" {
  source                  = "../aws/modules/storage"
  name                    = "shop"
  account_id              = "123456789012"
  region                  = "eu-central-1"
  partition               = "aws"
  bucket_name             = "shop-redoubt"
  prefix                  = "prod"
  noncurrent_version_days = 14
  force_destroy           = var.force_destroy
}

resource "aws_ebs_volume" "etcd" {
  availability_zone = "eu-central-1a"
  size              = 10
  kms_key_id        = module.storage.kms_key_arn
}
`

const (
	key    = "module.storage.aws_kms_key.this"
	bucket = "module.storage.aws_s3_bucket.this"
)

// TestTheKeyLivesAsLongAsTheData: a destroy that cannot delete the bucket leaves the key,
// without which nobody reads what is in it.
func TestTheKeyLivesAsLongAsTheData(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	b.environment = append(b.environment, awsstub.AccountVariable+"=1")
	const folder = "probe"
	write(t, filepath.Join(b.dir, folder, "main.tf"), deployment)
	b.mustRun(t, folder, "init", "-no-color", "-backend=false")
	has := func(want ...string) {
		t.Helper()
		output, err := b.run(folder, "state", "list")
		if got := strings.Fields(output); err != nil || strings.Join(got, " ") != strings.Join(want, " ") {
			t.Fatalf("in the state are %q, want %q, %v", got, want, err)
		}
	}
	destroy := []string{"destroy", "-auto-approve", "-no-color"}
	apply := []string{"apply", "-auto-approve", "-no-color"}

	b.mustRun(t, folder, apply...)
	output, err := b.run(folder, destroy...)
	if err == nil || !strings.Contains(output, "BucketNotEmpty") {
		t.Fatalf("the bucket holds objects, and a destroy says: %v\n%s", err, output)
	}
	has(key, bucket)

	// As the README says: what stays on purpose is taken out of the state first.
	b.mustRun(t, folder, apply...)
	b.mustRun(t, folder, "state", "rm", "module.storage")
	b.mustRun(t, folder, destroy...)
	has()

	// And what is to end, ends.
	b.mustRun(t, folder, apply...)
	b.mustRun(t, folder, append(apply, "-var=force_destroy=true")...)
	b.mustRun(t, folder, append(destroy, "-var=force_destroy=true")...)
	has()
}
