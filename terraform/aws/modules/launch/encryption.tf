# Settings here and in the files beside it are variables, not flags: a redoubt that is older
# than the modules ignores them.
locals {
  master_key_arns  = flatten([for encryption in var.platform.encryption[*] : concat([encryption.key_arn], encryption.former_key_arns)])
  cluster_key_arns = flatten([for encryption in var.platform.encryption[*] : concat(local.master_key_arns, encryption.cluster_key_arns)])

  encryption_environment = var.platform.encryption == null ? {} : merge(
    { REDOUBT_ENCRYPTION_KEY = join(",", [for arn in local.master_key_arns : "awskms:${arn}"]) },
    local.control ? { REDOUBT_DEFAULT_KMS_KEY_ARN = var.platform.encryption.key_arn } : {},
    # For a cluster with a key, the control plane names that one instead.
    local.control && var.platform.store_access != null ? { REDOUBT_STORE_ENCRYPTION = "aws:kms", REDOUBT_STORE_KMS_KEY = var.platform.store_access.kms_key_arn } : {},
  )

  # The encryption context says what was wrapped. Without one of Redoubt's it may be the key of a disk.
  encryption_statements = flatten([for encryption in var.platform.encryption[*] : [
    {
      Sid       = "DataKeys"
      Effect    = "Allow"
      Action    = ["kms:Encrypt", "kms:Decrypt"]
      Resource  = local.cluster_key_arns
      Condition = { Null = { "kms:EncryptionContext:redoubt:cluster" = "false", "kms:EncryptionContext:redoubt:purpose" = "true" } }
    },
    {
      Sid       = "PrivateKeys"
      Effect    = "Allow"
      Action    = local.control ? ["kms:Encrypt", "kms:Decrypt"] : ["kms:Decrypt"]
      Resource  = local.master_key_arns
      Condition = { StringEquals = { "kms:EncryptionContext:redoubt:purpose" = local.control ? ["authority", "certificate", "import"] : ["certificate"] } }
    },
  ]])
}
