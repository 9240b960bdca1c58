variable "partition" {
  description = "AWS partition, for ARNs."
  type        = string
}

variable "bucket_name" {
  description = "Name of the bucket for the machines' certificates."
  type        = string
}

variable "kms_key_arn" {
  description = "KMS key of that bucket."
  type        = string
}

variable "store_bucket" {
  description = "Bucket that holds segments and snapshots."
  type        = string
}

variable "access_point_name" {
  description = "Name of the hosts' access point to the store bucket."
  type        = string
}

variable "vpc_id" {
  description = "The only VPC that may use the access point."
  type        = string
}
