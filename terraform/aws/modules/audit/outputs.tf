output "store" {
  description = "Value for redoubt's --audit-store. Available once Object Lock is configured."
  value       = "s3://${aws_s3_bucket_object_lock_configuration.this.bucket}/events"
}

output "bucket_arn" {
  description = "ARN of the bucket."
  value       = module.bucket.arn
}
