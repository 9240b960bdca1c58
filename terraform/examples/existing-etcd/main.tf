# Hosts and control plane on AWS, with an existing etcd and any S3-compatible
# storage. It uses the modules of ../../aws individually, without those for etcd,
# the bucket and the private CA.
provider "aws" {
  region = var.region
}

data "aws_caller_identity" "current" {}
data "aws_partition" "current" {}

locals {
  iam              = "arn:${data.aws_partition.current.partition}:iam::${data.aws_caller_identity.current.account_id}"
  from_autoscaling = { ArnEquals = { "aws:PrincipalArn" = "${local.iam}:role/aws-service-role/autoscaling.amazonaws.com/AWSServiceRoleForAutoScaling" } }
}

# With the default key policy, auto scaling cannot launch instances whose disks use the key.
resource "aws_kms_key" "this" {
  description         = "Disks and master key of ${var.name}"
  enable_key_rotation = true
  policy = jsonencode({
    Version = "2012-10-17"
    Statement = [
      { Sid = "Account", Effect = "Allow", Principal = { AWS = "${local.iam}:root" }, Action = ["kms:*"], Resource = "*" },
      {
        Sid       = "AutoScalingDisks"
        Effect    = "Allow"
        Principal = { AWS = "*" }
        Action    = ["kms:Encrypt", "kms:Decrypt", "kms:ReEncryptFrom", "kms:ReEncryptTo", "kms:GenerateDataKeyWithoutPlaintext", "kms:DescribeKey"]
        Resource  = "*"
        Condition = local.from_autoscaling
      },
      {
        Sid       = "AutoScalingGrants"
        Effect    = "Allow"
        Principal = { AWS = "*" }
        Action    = ["kms:CreateGrant"]
        Resource  = "*"
        Condition = merge(local.from_autoscaling, { Bool = { "kms:GrantIsForAWSResource" = "true" } })
      },
    ]
  })
}

resource "aws_cloudwatch_log_group" "this" {
  name              = "/redoubt/${var.name}/machines"
  retention_in_days = 30
}

locals {
  platform = {
    name                 = var.name
    region               = var.region
    account_id           = data.aws_caller_identity.current.account_id
    partition            = data.aws_partition.current.partition
    vpc_id               = var.vpc_id
    subnet_ids           = var.subnet_ids
    ami_id               = var.ami_id
    binary               = var.redoubt_binary
    artifact_object_arns = []
    etcd                 = { endpoints = var.etcd.endpoints, own = false, cidrs = var.etcd.cidrs, port = var.etcd.port }
    store                = var.store
    certificate          = { parameters = var.etcd.parameters }
    secret_key_arn       = var.secret_key_arn
    kms_key_arn          = aws_kms_key.this.arn
    encryption           = { key_arn = aws_kms_key.this.arn }
    log_group_name       = aws_cloudwatch_log_group.this.name
    log_group_arn        = aws_cloudwatch_log_group.this.arn
    metrics_namespace    = "Redoubt/${var.name}"
    session_manager      = true
  }
}

module "hosts" {
  source                    = "../../aws/modules/hosts"
  platform                  = local.platform
  hosts_per_az              = 1
  instance_type             = "r7g.large"
  memory_percent            = 85
  root_volume_size          = 50
  ports                     = { first = 6379, last = 6479 }
  engines                   = {}
  client_security_group_ids = []
  client_cidrs              = var.client_cidrs
  drain_seconds             = 240
}

module "endpoint" {
  count                   = var.endpoint_address == null ? 0 : 1
  source                  = "../../aws/modules/endpoint"
  name                    = var.name
  region                  = var.region
  account_id              = local.platform.account_id
  partition               = local.platform.partition
  zone_id                 = var.zone_id
  address                 = var.endpoint_address
  autoscaling_group_names = values(module.hosts.autoscaling_group_names)
}

module "control" {
  source                    = "../../aws/modules/control"
  platform                  = local.platform
  instances                 = 2
  instance_type             = "r7g.large"
  root_volume_size          = 50
  zone_id                   = var.zone_id
  host_name                 = var.control_host_name
  endpoint_address          = var.endpoint_address
  client_security_group_ids = []
  client_cidrs              = var.client_cidrs
  backup_state              = true # without it, users, API tokens and CAs are lost with etcd
  deletion_protection       = false
  nodes                     = { security_group_id = module.hosts.security_group_id, ports = { first = 6379, last = 6479 } }
}
