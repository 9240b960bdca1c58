locals {
  bucket_arn = "arn:${var.partition}:s3:::${var.bucket_name}"
  account    = "arn:${var.partition}:iam::${var.account_id}:root"
}

# One key for the bucket, the disks, the logs and the parameters: who may use it for
# what is said by the service that asks. Redoubt wraps its own keys with it too, which the
# encryption context tells apart. It goes after the bucket: see there.
resource "aws_kms_key" "this" {
  description             = "Redoubt ${var.name}: bucket, disks, logs, parameters"
  enable_key_rotation     = true
  rotation_period_in_days = 365
  deletion_window_in_days = 30
  tags                    = { Name = var.name }
  policy = jsonencode({
    Version = "2012-10-17"
    Statement = [
      {
        # The account's own IAM policies decide; without this nobody could change the key.
        Sid       = "Account"
        Effect    = "Allow"
        Principal = { AWS = local.account }
        Action    = "kms:*"
        Resource  = "*" # in a key's policy: this key
      },
      {
        Sid       = "Logs"
        Effect    = "Allow"
        Principal = { Service = "logs.${var.region}.amazonaws.com" }
        Action    = ["kms:Encrypt", "kms:Decrypt", "kms:ReEncryptFrom", "kms:ReEncryptTo", "kms:GenerateDataKey", "kms:DescribeKey"]
        Resource  = "*"
        Condition = {
          ArnLike = { "kms:EncryptionContext:aws:logs:arn" = "arn:${var.partition}:logs:${var.region}:${var.account_id}:log-group:/redoubt/${var.name}/*" }
        }
      },
      {
        # Auto scaling attaches encrypted disks to what it starts. Its role has no policy of
        # its own for keys, so the account as principal would not let it in; and a policy cannot
        # name it before it exists, which is when the first group is made.
        Sid       = "AutoScalingDisks"
        Effect    = "Allow"
        Principal = { AWS = "*" }
        Action    = ["kms:Encrypt", "kms:Decrypt", "kms:ReEncryptFrom", "kms:ReEncryptTo", "kms:GenerateDataKeyWithoutPlaintext", "kms:DescribeKey"]
        Resource  = "*"
        Condition = { ArnEquals = { "aws:PrincipalArn" = local.autoscaling_role } }
      },
      {
        Sid       = "AutoScalingGrants"
        Effect    = "Allow"
        Principal = { AWS = "*" }
        Action    = "kms:CreateGrant"
        Resource  = "*"
        Condition = {
          ArnEquals = { "aws:PrincipalArn" = local.autoscaling_role }
          Bool      = { "kms:GrantIsForAWSResource" = "true" }
        }
      },
    ]
  })
}

locals {
  autoscaling_role = "arn:${var.partition}:iam::${var.account_id}:role/aws-service-role/autoscaling.amazonaws.com/AWSServiceRoleForAutoScaling"
}

resource "aws_kms_alias" "this" {
  name          = "alias/redoubt/${var.name}"
  target_key_id = aws_kms_key.this.key_id
}

# With AWS's default policy, by which the account's IAM policies decide.
resource "aws_kms_key" "cluster" {
  for_each                = var.cluster_keys
  description             = "Redoubt ${var.name}: log and snapshots of cluster ${each.key}"
  enable_key_rotation     = true
  deletion_window_in_days = 30
  tags                    = { Name = "${var.name}-${each.key}" }

  # Snapshots need the key after their cluster is gone. Remove it from the state instead: see README.md.
  lifecycle {
    prevent_destroy = true
  }
}

# A key of its own, because making an existing key multi-Region would replace it.
resource "aws_kms_key" "multi_region" {
  count                   = var.multi_region_key == "primary" ? 1 : 0
  description             = "Redoubt ${var.name}: logs, snapshots and private keys in several regions"
  multi_region            = true
  enable_key_rotation     = true
  deletion_window_in_days = 30
  tags                    = { Name = "${var.name}-multi-region" }
}

resource "aws_kms_replica_key" "multi_region" {
  count                   = var.multi_region_key == "replica" ? 1 : 0
  description             = "Redoubt ${var.name}: logs, snapshots and private keys in several regions"
  primary_key_arn         = var.primary_key_arn
  deletion_window_in_days = 30
  tags                    = { Name = "${var.name}-multi-region" }
}

locals {
  multi_region_key_arns = concat(aws_kms_key.multi_region[*].arn, aws_kms_replica_key.multi_region[*].arn)
}

resource "aws_s3_bucket" "this" {
  bucket        = var.bucket_name
  force_destroy = var.force_destroy
  tags          = { Name = var.bucket_name }

  # What is in it can be read with the key alone. AWS keeps a bucket that is not empty,
  # and then Terraform keeps what the bucket depends on.
  depends_on = [aws_kms_key.this, aws_kms_key.cluster, aws_kms_key.multi_region, aws_kms_replica_key.multi_region]
}

resource "aws_s3_bucket_ownership_controls" "this" {
  bucket = aws_s3_bucket.this.id
  rule {
    object_ownership = "BucketOwnerEnforced"
  }
}

resource "aws_s3_bucket_public_access_block" "this" {
  bucket                  = aws_s3_bucket.this.id
  block_public_acls       = true
  block_public_policy     = true
  ignore_public_acls      = true
  restrict_public_buckets = true
}

resource "aws_s3_bucket_versioning" "this" {
  bucket = aws_s3_bucket.this.id
  versioning_configuration {
    status = "Enabled"
  }
}

resource "aws_s3_bucket_server_side_encryption_configuration" "this" {
  bucket = aws_s3_bucket.this.id
  rule {
    bucket_key_enabled = true
    apply_server_side_encryption_by_default {
      sse_algorithm     = "aws:kms"
      kms_master_key_id = aws_kms_key.this.arn
    }
  }
}

# Rules for what nothing refers to any more. Redoubt alone knows which current objects
# are needed: a rule that expired those would destroy the log.
resource "aws_s3_bucket_lifecycle_configuration" "this" {
  bucket = aws_s3_bucket.this.id
  rule {
    id     = "noncurrent-versions"
    status = "Enabled"
    filter {
      prefix = ""
    }
    noncurrent_version_expiration {
      noncurrent_days = var.noncurrent_version_days
    }
    expiration {
      expired_object_delete_marker = true
    }
  }
  rule {
    id     = "aborted-uploads"
    status = "Enabled"
    filter {
      prefix = ""
    }
    abort_incomplete_multipart_upload {
      days_after_initiation = 7
    }
  }
  depends_on = [aws_s3_bucket_versioning.this]
}

resource "aws_s3_bucket_policy" "this" {
  bucket     = aws_s3_bucket.this.id
  depends_on = [aws_s3_bucket_public_access_block.this]
  policy = jsonencode({
    Version = "2012-10-17"
    Statement = concat(local.hosts_statements, [
      {
        Sid       = "TLSOnly"
        Effect    = "Deny"
        Principal = "*"
        Action    = "s3:*"
        Resource  = [local.bucket_arn, "${local.bucket_arn}/*"]
        Condition = { Bool = { "aws:SecureTransport" = "false" } }
      },
      {
        Sid       = "TLS12"
        Effect    = "Deny"
        Principal = "*"
        Action    = "s3:*"
        Resource  = [local.bucket_arn, "${local.bucket_arn}/*"]
        Condition = { NumericLessThan = { "s3:TlsVersion" = "1.2" } }
      },
      {
        # A request that names no key gets the bucket's; one that names no cluster's is refused.
        Sid       = "OwnKeyOnly"
        Effect    = "Deny"
        Principal = "*"
        Action    = "s3:PutObject"
        Resource  = "${local.bucket_arn}/*"
        Condition = {
          Null            = { "s3:x-amz-server-side-encryption-aws-kms-key-id" = "false" }
          StringNotEquals = { "s3:x-amz-server-side-encryption-aws-kms-key-id" = concat([aws_kms_key.this.arn], [for key in aws_kms_key.cluster : key.arn], var.own_key_arns, local.multi_region_key_arns) }
        }
      },
      {
        Sid       = "KMSOnly"
        Effect    = "Deny"
        Principal = "*"
        Action    = "s3:PutObject"
        Resource  = "${local.bucket_arn}/*"
        Condition = {
          Null            = { "s3:x-amz-server-side-encryption" = "false" }
          StringNotEquals = { "s3:x-amz-server-side-encryption" = "aws:kms" }
        }
      },
    ])
  })
}

# The role is named in conditions: a principal would have to exist first.
locals {
  hosts_statements = flatten([for hosts in var.hosts[*] : [
    {
      # The beginning and the parts of a multipart upload take no condition and create nothing.
      Sid       = "HostsOverwriteNothing"
      Effect    = "Deny"
      Principal = "*"
      Action    = "s3:PutObject"
      Resource  = "${local.bucket_arn}/*"
      Condition = {
        ArnEquals = { "aws:PrincipalArn" = hosts.role_arn }
        Null      = { "s3:if-none-match" = "true" }
        Bool      = { "s3:ObjectCreationOperation" = "true" }
      }
    },
    {
      # These objects decide which region is the primary, and who may log in to a standby.
      Sid       = "HostsChangeNoRoles"
      Effect    = "Deny"
      Principal = "*"
      Action    = "s3:PutObject"
      Resource  = [for folder in ["pair", "mirror"] : "${local.bucket_arn}/${var.prefix}/*/${folder}/*"]
      Condition = { ArnEquals = { "aws:PrincipalArn" = hosts.role_arn } }
    },
    [for arn in hosts.access_point_arn[*] : {
      # The most that the access point's policy, which the control plane writes, can grant.
      Sid       = "HostsByAccessPoint"
      Effect    = "Allow"
      Principal = "*"
      Action    = ["s3:GetObject", "s3:PutObject", "s3:AbortMultipartUpload", "s3:ListBucket"]
      Resource  = [local.bucket_arn, "${local.bucket_arn}/${var.prefix}/*"]
      Condition = {
        ArnEquals    = { "aws:PrincipalArn" = hosts.role_arn }
        StringEquals = { "s3:DataAccessPointArn" = arn }
      }
    }],
  ]])
}
