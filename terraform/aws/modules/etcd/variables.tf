variable "name" {
  description = "Name of the deployment, included in the name of every resource."
  type        = string
}

variable "region" {
  description = "AWS region."
  type        = string
}

variable "account_id" {
  description = "AWS account ID, for ARNs."
  type        = string
}

variable "partition" {
  description = "AWS partition, for ARNs."
  type        = string
}

variable "vpc_id" {
  description = "ID of the VPC."
  type        = string
}

variable "subnet_ids" {
  description = "Private subnet by availability zone. Members are spread across the zones in alphabetical order."
  type        = map(string)
}

variable "zone_id" {
  description = "Private hosted zone for the members' DNS names."
  type        = string
}

variable "zone_name" {
  description = "DNS name of the control plane."
  type        = string
}

variable "members" {
  description = "Number of members: 3 or 5."
  type        = number
}

variable "instance_type" {
  description = "Instance type. A change takes effect when a member is replaced."
  type        = string
}

variable "ami_id" {
  description = "Amazon Linux 2023 AMI. A change takes effect when a member is replaced."
  type        = string
}

variable "storage" {
  description = "ebs: two volumes per member, for the write-ahead log and the data, which outlive the instance. instance_store: the instance's local NVMe, which is lost with it."
  type = object({
    kind            = string
    volume_type     = string
    wal_size        = number
    wal_iops        = number
    wal_throughput  = number
    data_size       = number
    data_iops       = number
    data_throughput = number
  })
}

variable "settings" {
  description = "etcd settings. docs/operating/by-hand.md explains the values."
  type = object({
    quota_bytes      = number
    election_timeout = number
    heartbeat        = number
  })
}

variable "binary" {
  description = "Release archive with etcd and etcdctl."
  type        = object({ url = string, sha256 = string })
}

variable "artifact_object_arns" {
  description = "S3 objects that binaries are read from."
  type        = list(string)
}

variable "ca_arn" {
  description = "Private CA that issues the members' certificates."
  type        = string
}

variable "template_arn" {
  description = "Certificate template for the members."
  type        = string
}

variable "kms_key_arn" {
  description = "KMS key for volumes and SSM parameters."
  type        = string
}

variable "client_security_group_ids" {
  description = "Security groups that may reach the client port, keyed by a descriptive name."
  type        = map(string)
}

variable "prometheus_security_group_ids" {
  description = "Security groups that may scrape the metrics port. If empty, it listens only on the loopback interface."
  type        = list(string)
}

variable "log_group_name" {
  description = "CloudWatch log group."
  type        = string
}

variable "log_group_arn" {
  description = "ARN of the log group."
  type        = string
}

variable "metrics_namespace" {
  description = "CloudWatch namespace."
  type        = string
}

variable "session_manager" {
  description = "Allow authorised IAM principals to open shells through AWS Session Manager."
  type        = bool
}

variable "isolation" {
  description = "Bucket that holds the CA of hosts and nodes, which members then trust for client certificates (modules/isolation). Null disables this."
  type        = object({ bucket = string })
  default     = null
}
