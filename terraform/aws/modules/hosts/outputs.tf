output "security_group_id" {
  description = "Security group of the hosts."
  value       = module.launch.security_group_id
}

output "autoscaling_group_names" {
  description = "Auto Scaling groups, by availability zone."
  value       = { for zone, group in aws_autoscaling_group.this : zone => group.name }
  precondition {
    condition     = length(var.engines) > 0 || terraform_data.first_binary.output == var.platform.binary.sha256
    error_message = "redoubt_binary has changed and engines is empty: new hosts would have only the new version, so nodes of existing clusters could not be placed on them. First list both the old and the new version in engines, then upgrade the clusters (see terraform/README.md). If no cluster needs the old version, run terraform apply -replace=ADDRESS with the address of this module's terraform_data.first_binary."
  }
}

output "files" {
  description = "Files that the user data writes, by path."
  value       = module.launch.files
}

output "role_arn" {
  description = "IAM role of the machines."
  value       = module.launch.role_arn
}
