output "bucket" {
  description = "Name of the bucket. Available once its settings are applied."
  value       = aws_s3_bucket.this.bucket
  depends_on  = [aws_s3_bucket_policy.this, aws_s3_bucket_server_side_encryption_configuration.this, aws_s3_bucket_versioning.this]
}

output "bucket_arn" {
  description = "ARN of the bucket."
  value       = local.bucket_arn
}

output "store" {
  description = "Value for redoubt's --store."
  value       = "s3://${aws_s3_bucket.this.bucket}/${var.prefix}"
}

output "kms_key_arn" {
  description = "ARN of the KMS key."
  value       = aws_kms_key.this.arn
}

output "cluster_key_arns" {
  description = "ARNs of the KMS keys created for cluster_keys, by name."
  value       = { for name, key in aws_kms_key.cluster : name => key.arn }
}

output "multi_region_key_arn" {
  description = "ARN of the multi-Region key in this region, or null."
  value       = one(local.multi_region_key_arns)
}
