output "launch_template_id" {
  description = "ID of the launch template."
  value       = aws_launch_template.this.id
}

output "launch_template_version" {
  description = "Latest version of the launch template."
  value       = aws_launch_template.this.latest_version
}

output "security_group_id" {
  description = "Security group of the machines."
  value       = aws_security_group.this.id
}

output "files" {
  description = "Files that the user data writes, by path."
  value       = module.machine.files
}

output "role_arn" {
  description = "IAM role of the machines."
  value       = aws_iam_role.this.arn
}

output "group_tags" {
  description = "The provider's default tags except Name, for auto scaling groups."
  value       = { for key, value in local.default_tags : key => value if key != "Name" }
}

output "multi_region_key_arns" {
  description = "The multi-Region keys that clusters can use. In another region's bucket, S3 encrypts a cluster's objects with that region's replica."
  value       = [for arn in local.cluster_key_arns : arn if strcontains(arn, ":key/mrk-")]
}
