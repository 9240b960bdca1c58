# A deployment with all that protects it, on its way to isolation: TestPolicies evaluates what each run leaves.
mock_provider "aws" {
  source = "./tests/mocks"
}

override_resource {
  target = module.storage.aws_kms_key.cluster
  values = { arn = "arn:aws:kms:eu-central-1:123456789012:key/of-shop" }
}

override_resource {
  target = module.certificates.aws_acmpca_certificate_authority.this
  values = { arn = "arn:ca" }
}

variables {
  redoubt_binary = { url = "s3://artifacts/redoubt", sha256 = "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef" }
  etcd_binary    = { url = "s3://artifacts/etcd.tar.gz", sha256 = "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef" }
  cluster_keys   = ["shop"]
  own_key_arns   = ["arn:aws:kms:eu-central-1:123456789012:key/own"]
  audit          = { days = 400, mode = "COMPLIANCE" }
  oidc           = "identities: []"
  backup_state   = false
  nat_gateways   = "per_az"

  mirror_stores   = { west = { bucket = "west", prefix = "redoubt", region = "eu-west-1", kms_key_arn = "arn:of-west" } }
  snapshot_import = { buckets = ["exports"], kms_key_arns = ["arn:aws:kms:eu-central-1:123456789012:key/of-exports"] }
}

run "hosts" {
  variables {
    isolation = "hosts"
  }
  assert {
    condition     = strcontains(module.control.files["/etc/redoubt/machine.env"], "REDOUBT_ETCD_AUTH=\"false\"")
    error_message = "Old hosts would be locked out of etcd."
  }
  assert {
    condition     = strcontains(module.control.files["/etc/redoubt/machine.env"], "REDOUBT_BACKUP_STATE=\"false\"")
    error_message = "A new control plane would back up its state, although that is turned off."
  }
}

run "on" {
  variables {
    isolation = "on"
  }
  assert {
    condition = alltrue([for name, value in {
      REDOUBT_ETCD_AUTH           = "true"
      REDOUBT_ENCRYPTION_KEY      = "awskms:${output.kms_key_arn}"
      REDOUBT_DEFAULT_KMS_KEY_ARN = output.kms_key_arn
      REDOUBT_AUDIT_STORE         = output.audit_store
      REDOUBT_OIDC_FILE           = "/etc/redoubt/oidc.yaml"
      REDOUBT_HOSTS_ACCESS_POINT  = "arn:aws:s3:eu-central-1:123456789012:accesspoint/redoubt-hosts"
      CERTIFICATE_COMMON_NAME     = "redoubt-control"
      CERTIFICATE_DAYS            = "7"
    } : contains(split("\n", module.control.files["/etc/redoubt/machine.env"]), "${name}=\"${value}\"")])
    error_message = "The control plane lacks a setting."
  }
  assert {
    condition     = module.control.files["/etc/redoubt/oidc.yaml"] == var.oidc && can(regex("(?s)redoubt/issuer.*redoubt-control.service.*redoubt-admit.service", module.control.files["/usr/local/lib/redoubt/boot"]))
    error_message = "The control plane has its files before it starts, and admits hosts."
  }
  assert {
    condition = alltrue([for text in ["--store=s3://${module.isolation[0].access_point_alias}/redoubt ", "CERTIFICATE_ROLE_ID=", "REDOUBT_ENCRYPTION_KEY=", "REDOUBT_AUDIT_STORE="] :
    strcontains(module.hosts.files["/etc/redoubt/machine.env"], text)])
    error_message = "Hosts lack a setting."
  }
  assert {
    condition     = contains(output.alarm_names, "redoubt-access-policy")
    error_message = "A policy that cannot be written is an alarm."
  }
}

run "multi_region" {
  variables {
    isolation        = "on"
    multi_region_key = "primary"
    backup_state     = null
  }
  override_resource {
    target = module.storage.aws_kms_key.multi_region
    values = { arn = "arn:aws:kms:eu-central-1:123456789012:key/mrk-1" }
  }
  assert {
    condition = alltrue([for name, value in {
      REDOUBT_ENCRYPTION_KEY      = "awskms:${output.multi_region_key_arn},awskms:${output.kms_key_arn}"
      REDOUBT_DEFAULT_KMS_KEY_ARN = output.multi_region_key_arn
      REDOUBT_BACKUP_STATE        = "true"
    } : contains(split("\n", module.control.files["/etc/redoubt/machine.env"]), "${name}=\"${value}\"")])
    error_message = "The control plane lacks a setting."
  }
  assert {
    condition     = strcontains(module.hosts.files["/etc/redoubt/machine.env"], "REDOUBT_PEER_STORE=\"s3://west/redoubt?region=eu-west-1\"")
    error_message = "Nodes do not know the other region."
  }
}
