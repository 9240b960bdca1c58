variable "region" {
  description = "Region of the machines."
  type        = string
}

variable "name" {
  description = "Name of the deployment."
  type        = string
  default     = "redoubt"
}

variable "vpc_id" {
  description = "VPC of the machines."
  type        = string
}

variable "subnet_ids" {
  description = "Private subnet for each of three zones. They must be able to reach AWS, etcd and the object storage."
  type        = map(string)
  validation {
    condition     = length(var.subnet_ids) >= 3
    error_message = "A subnet is required in each of at least three zones."
  }
}

variable "ami_id" {
  description = "Amazon Linux 2023 image (arm64)."
  type        = string
}

variable "redoubt_binary" {
  description = "The redoubt binary (arm64): an https:// URL and its SHA-256."
  type        = object({ url = string, sha256 = string })
}

variable "etcd" {
  description = "The existing etcd: its URLs, its network addresses and port, and SSM parameters (SecureString, written by you) with the CA, a certificate for Redoubt's machines and its key. The control plane also serves that certificate, so it must include control_host_name."
  type = object({
    endpoints  = list(string)
    cidrs      = list(string)
    port       = optional(number, 2379)
    parameters = object({ ca = string, certificate = string, key = string })
  })
}

variable "store" {
  description = "The existing object storage: redoubt's --store, --region, --store-endpoint and --store-path-style, its network addresses and port, and SSM parameters (SecureString, written by you) with the access keys."
  type = object({
    url         = string
    region      = string
    endpoint    = string
    path_style  = optional(bool, true)
    cidrs       = list(string)
    port        = optional(number, 443)
    credentials = object({ access_key_parameter = string, secret_key_parameter = string })
  })
}

variable "secret_key_arn" {
  description = "KMS key that the parameters are encrypted with. If null, the AWS managed key is used."
  type        = string
  default     = null
}

variable "zone_id" {
  description = "Private hosted zone for the control plane's DNS name."
  type        = string
}

variable "control_host_name" {
  description = "DNS name of the control plane, in that zone."
  type        = string
}

variable "endpoint_address" {
  description = "DNS name for all hosts, in that zone, used as the address of cluster endpoints. If null, they use host addresses."
  type        = string
  default     = null
}

variable "client_cidrs" {
  description = "CIDR ranges of Redis clients and of the machine that runs Terraform."
  type        = list(string)
}
