output "bucket" {
  description = "Bucket for the machines' certificates. Available once its encryption is configured."
  value       = aws_s3_bucket_server_side_encryption_configuration.this.bucket
}

output "bucket_arn" {
  description = "ARN of that bucket."
  value       = module.bucket.arn
}

output "access_point_alias" {
  description = "Access point alias that hosts use in place of the store's bucket name."
  value       = aws_s3_access_point.hosts.alias
}
