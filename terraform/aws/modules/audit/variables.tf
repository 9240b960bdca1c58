variable "bucket_name" {
  description = "Name of the bucket."
  type        = string
}

variable "partition" {
  description = "AWS partition, for ARNs."
  type        = string
}

variable "days" {
  description = "Number of days for which an object cannot be deleted."
  type        = number
}

variable "mode" {
  description = "Object Lock mode: GOVERNANCE or COMPLIANCE."
  type        = string
}
