output "api" {
  description = "URL of the API and the web console, for the redoubt provider's endpoint."
  value       = module.redoubt.api
}

output "instance_ids" {
  description = "Instance IDs by server, for Session Manager."
  value       = module.redoubt.instance_ids
}

output "vpc_id" {
  description = "ID of the VPC."
  value       = module.redoubt.vpc_id
}

output "subnet_ids" {
  description = "Private subnets, by availability zone."
  value       = module.redoubt.subnet_ids
}
