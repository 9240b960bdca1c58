output "endpoint" {
  description = "URL of the control plane: endpoint of the redoubt provider. It resolves inside the VPC."
  value       = module.control.endpoint
  # A provider in the same configuration asks for clusters as soon as it has this.
  depends_on = [module.control, module.hosts]
}

output "ca_certificate" {
  description = "CA of the control plane's certificate, PEM: ca_certificate of the redoubt provider."
  value       = module.certificates.ca_certificate
}

output "endpoint_address" {
  description = "Address that the clusters' endpoints have; null: that of a host for each."
  value       = var.endpoint_address
}

output "etcd_endpoints" {
  description = "URLs of etcd's members."
  value       = module.etcd.endpoints
}

output "store" {
  description = "Where segments and snapshots are."
  value       = module.storage.store
}

output "kms_key_arn" {
  description = "Key of the bucket, the disks, the logs, and of clusters that name no other."
  value       = module.storage.kms_key_arn
}

output "vpc_id" {
  description = "VPC."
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
  description = "Instances of etcd's members, by member."
  value       = module.etcd.instance_ids
}

output "alarm_names" {
  description = "CloudWatch alarms."
  value       = module.monitoring.alarm_names
}

output "cluster_key_arns" {
  description = "Keys of cluster_keys, by name: kms_key_arn of a redoubt_cluster."
  value       = module.storage.cluster_key_arns
}

output "audit_store" {
  description = "Where audit events are; null without audit."
  value       = one(module.audit[*].store)
}

output "role_arns" {
  description = "IAM roles of hosts and control plane, for the policies of your own keys."
  value       = { hosts = module.hosts.role_arn, control = module.control.role_arn }
}

output "control_security_group_id" {
  description = "Security group of the control plane's machines, for the sources of imports to let in."
  value       = module.control.security_group_id
}
