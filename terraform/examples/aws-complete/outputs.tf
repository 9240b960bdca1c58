output "endpoint" {
  description = "Value for the redoubt provider's endpoint."
  value       = module.redoubt.endpoint
}

output "ca_certificate" {
  description = "Value for the redoubt provider's ca_certificate."
  value       = module.redoubt.ca_certificate
}

output "vpc_id" {
  description = "VPC to peer with."
  value       = module.redoubt.vpc_id
}
