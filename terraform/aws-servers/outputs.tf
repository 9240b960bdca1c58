output "endpoint_address" {
  description = "DNS name of the three servers, and host of every cluster's URL."
  value       = aws_route53_record.endpoint.name
}

output "api" {
  description = "URL of the API and the web console, for the redoubt provider's endpoint."
  value       = "https://${aws_route53_record.endpoint.name}:8443"
}

output "parameters" {
  description = "Path of the SSM parameters api-token, api-ca, join and package."
  value       = local.parameters
}

output "instance_ids" {
  description = "Instance IDs by server, for Session Manager."
  value       = { for name, instance in aws_instance.server : name => instance.id }
}

output "addresses" {
  description = "IP addresses by server. They outlive the instances."
  value       = { for name, interface in aws_network_interface.server : name => interface.private_ip }
}

output "store" {
  description = "Location and KMS key of the data in S3, for another region's other_stores."
  value       = { bucket = module.storage.bucket, prefix = local.prefix, region = local.region, kms_key_arn = module.storage.kms_key_arn }
}

output "master_key_arn" {
  description = "The master key, a multi-Region KMS key."
  value       = module.storage.multi_region_key_arn
}

output "vpc_id" {
  description = "ID of the VPC."
  value       = module.network.vpc_id
}

output "subnet_ids" {
  description = "Private subnets, by availability zone."
  value       = module.network.subnet_ids
}

output "security_group_id" {
  description = "The servers' security group, for further rules, such as those for Prometheus or an import."
  value       = aws_security_group.this.id
}

output "role_name" {
  description = "The servers' IAM role, for further policies."
  value       = aws_iam_role.this.name
}
