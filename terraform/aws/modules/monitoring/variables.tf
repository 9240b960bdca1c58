variable "name" {
  description = "Name of the deployment, included in the name of every resource."
  type        = string
}

variable "metrics_namespace" {
  description = "CloudWatch namespace that the machines publish metrics to."
  type        = string
}

variable "topic_arns" {
  description = "SNS topics to notify of alarms. If empty, alarms send no notifications."
  type        = list(string)
}

variable "clusters" {
  description = "Names of clusters that must have a primary at all times."
  type        = list(string)
}

variable "etcd" {
  description = "Instance IDs of the etcd members by name, and whether they use EBS. Null if etcd is managed elsewhere."
  type        = object({ instance_ids = map(string) })
  default     = null
}

variable "autoscaling_groups" {
  description = "Auto Scaling groups that must be at their desired capacity, keyed by a descriptive name."
  type        = map(string)
}

variable "endpoint" {
  description = "State machine that updates the DNS record of the cluster endpoints. Null if there is none."
  type        = object({ state_machine_arn = string })
  default     = null
}

variable "control" {
  description = "ARN suffixes of the control plane's target group and load balancer."
  type        = object({ target_group = string, load_balancer = string })
}

variable "thresholds" {
  description = "Alarm thresholds."
  type = object({
    etcd_sync_ms       = number
    etcd_quota_percent = number
    head_fill_percent  = number
    memory_percent     = number
    disk_percent       = number
    snapshot_days      = number
  })
}

variable "isolation" {
  description = "Whether the control plane manages the policy of the hosts' access point."
  type        = bool
  default     = false
}
