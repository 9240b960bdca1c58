variable "name" {
  description = "Name of the deployment, used in the CA's common name."
  type        = string
}

variable "partition" {
  description = "AWS partition, for ARNs."
  type        = string
}

variable "existing_ca_arn" {
  description = "An existing private CA (ACM PCA) to use instead of creating one."
  type        = string
  default     = null
}
