# Nodes read the other region's role, so that a promotion stops their writes while no control plane runs.
locals {
  peer_environment = length(var.mirror_stores) == 0 ? {} : {
    REDOUBT_PEER_STORE = join(",", [for store in var.mirror_stores : "s3://${store.bucket}/${store.prefix}?region=${store.region}"])
  }

  peer_statements = flatten([for i, store in values(var.mirror_stores) : [
    {
      Sid      = "PeerRecords${i}"
      Effect   = "Allow"
      Action   = ["s3:GetObject"]
      Resource = ["arn:${var.platform.partition}:s3:::${store.bucket}/${store.prefix}/*/pair/0*.json"]
    },
    {
      Sid       = "PeerList${i}"
      Effect    = "Allow"
      Action    = ["s3:ListBucket"]
      Resource  = ["arn:${var.platform.partition}:s3:::${store.bucket}"]
      Condition = { StringLike = { "s3:prefix" = ["${store.prefix}/*/pair/"] } }
    },
    {
      Sid       = "PeerKey${i}"
      Effect    = "Allow"
      Action    = ["kms:Decrypt"]
      Resource  = concat([store.kms_key_arn], [for arn in module.launch.multi_region_key_arns : replace(arn, ":${var.platform.region}:", ":${store.region}:")])
      Condition = { StringEquals = { "kms:ViaService" = "s3.${store.region}.amazonaws.com" } }
    },
  ]])
}
