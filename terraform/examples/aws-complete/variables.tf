variable "region" {
  description = "Region to deploy in."
  type        = string
  default     = "eu-central-1"
}

variable "name" {
  description = "Name of the deployment."
  type        = string
  default     = "redoubt"
}

variable "redoubt_binary" {
  description = "The redoubt binary (arm64): URL and SHA-256."
  type        = object({ url = string, sha256 = string })
}

variable "etcd_binary" {
  description = "etcd's release archive (arm64): URL and SHA-256."
  type        = object({ url = string, sha256 = string })
}

variable "client_cidrs" {
  description = "CIDR ranges of Redis clients and of the machine that runs Terraform."
  type        = list(string)
}

variable "endpoint_address" {
  description = "DNS name of the cluster endpoints, such as db.NAME.internal. If null, they use host addresses."
  type        = string
  default     = null
}

variable "clusters" {
  description = "Clusters that raise an alarm when they have no primary. Add them after they are created."
  type        = list(string)
  default     = []
}

variable "alarm_email" {
  description = "Email address for alarm notifications."
  type        = string
  default     = null
}

variable "isolation" {
  description = "Restrict each host to its own clusters. Use on for a new deployment."
  type        = string
  default     = "off"
}
