variable "name" {
  description = "Name of the bucket."
  type        = string
}

variable "partition" {
  description = "AWS partition, for ARNs."
  type        = string
}

variable "write_once" {
  description = "Pattern of the object keys that cannot be overwritten."
  type        = string
}

variable "locked" {
  description = "Enable Object Lock. Without it, terraform destroy deletes the bucket and all its contents."
  type        = bool
}
