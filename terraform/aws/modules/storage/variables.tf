variable "name" {
  description = "Name of the deployment, included in the name of every resource."
  type        = string
}

variable "bucket_name" {
  description = "Name of the bucket."
  type        = string
}

variable "prefix" {
  description = "Key prefix of Redoubt's data in the bucket, without leading or trailing slashes."
  type        = string
}

variable "noncurrent_version_days" {
  description = "Number of days for which a deleted or overwritten object can be recovered."
  type        = number
}

variable "force_destroy" {
  description = "Allow terraform destroy to delete the bucket and all its contents."
  type        = bool
}

variable "account_id" {
  description = "Account that owns the key."
  type        = string
}

variable "region" {
  description = "Region of the key and the bucket."
  type        = string
}

variable "partition" {
  description = "AWS partition, for ARNs."
  type        = string
}

variable "cluster_keys" {
  description = "Names of clusters that get their own KMS key."
  type        = set(string)
  default     = []
}

variable "own_key_arns" {
  description = "Additional KMS keys that objects may be encrypted with."
  type        = list(string)
  default     = []
}

variable "hosts" {
  description = "The hosts' IAM role, which may not overwrite objects, and its access point, if any."
  type        = object({ role_arn = string, access_point_arn = optional(string) })
  default     = null
}

variable "multi_region_key" {
  description = "A multi-Region KMS key for new clusters and the control plane, which mirrors need: off, primary (creates one) or replica (of primary_key_arn). Existing keys stay. Changing it afterwards deletes the key."
  type        = string
  default     = "off"
}

variable "primary_key_arn" {
  description = "The other region's output multi_region_key_arn, for a replica."
  type        = string
  default     = null
}
