output "endpoint" {
  description = "URL of the control plane, for the redoubt provider's endpoint. It resolves inside the VPC."
  value       = module.control.endpoint
  # A provider in the same configuration asks for clusters as soon as it has this.
  depends_on = [module.control, module.hosts]
}

output "ca_certificate" {
  description = "CA certificate (PEM) of the control plane, for the redoubt provider's ca_certificate."
  value       = module.certificates.ca_certificate
}

output "endpoint_address" {
  description = "Address of the cluster endpoints. If null, each cluster uses the address of one host."
  value       = var.endpoint_address
}

output "etcd_endpoints" {
  description = "URLs of the etcd members."
  value       = module.etcd.endpoints
}

output "additional_etcd_endpoints" {
  description = "URLs of the members of the additional etcd clusters, by cluster. Null if there are none."
  value       = length(var.additional_etcd_clusters) > 0 ? local.additional_etcd_endpoints : null
}

output "store" {
  description = "S3 location of segments and snapshots."
  value       = module.storage.store
}

output "kms_key_arn" {
  description = "KMS key of the bucket, volumes and logs, and the default key for clusters."
  value       = module.storage.kms_key_arn
}

output "vpc_id" {
  description = "ID of the VPC."
  value       = module.network.vpc_id
}

output "subnet_ids" {
  description = "Private subnets, by availability zone."
  value       = module.network.subnet_ids
}

output "security_group_ids" {
  description = "Security groups of the machines."
  value = {
    etcd    = module.etcd.security_group_id
    hosts   = module.hosts.security_group_id
    control = module.control.security_group_id
  }
}

output "etcd_instance_ids" {
  description = "Instance IDs of the etcd members, by member. Members of an additional cluster have its name as a prefix."
  value       = local.etcd_instance_ids
}

output "alarm_names" {
  description = "Names of the CloudWatch alarms."
  value       = module.monitoring.alarm_names
}

output "cluster_key_arns" {
  description = "ARNs of the KMS keys created for cluster_keys, by name, for a redoubt_cluster's kms_key_arn."
  value       = module.storage.cluster_key_arns
}

output "audit_store" {
  description = "S3 location of audit events. Null unless audit is set."
  value       = one(module.audit[*].store)
}

output "role_arns" {
  description = "IAM roles of the hosts and the control plane, for the key policies of your own KMS keys."
  value       = { hosts = module.hosts.role_arn, control = module.control.role_arn }
}

output "control_security_group_id" {
  description = "Security group of the control plane's machines. Import sources must allow connections from it."
  value       = module.control.security_group_id
}

output "etcd_sizing" {
  description = "Quota in bytes, data volume in GiB and instance type that a new member of the main etcd gets."
  value       = module.etcd.sizing
}

output "multi_region_key_arn" {
  description = "ARN of the multi-Region key in this region, or null."
  value       = module.storage.multi_region_key_arn
}
