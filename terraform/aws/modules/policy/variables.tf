variable "region" {
  description = "Region that metrics are published in."
  type        = string
}

variable "artifact_object_arns" {
  description = "S3 objects that binaries are read from."
  type        = list(string)
}

variable "ca_arn" {
  description = "Private CA that issues the machines' certificates. Null if there is none."
  type        = string
  default     = null
}

variable "template_arn" {
  description = "Template that certificates may be issued with."
  type        = string
  default     = null
}

variable "issues_certificates" {
  description = "Whether ca_arn is set. It is separate because ca_arn may be unknown at plan time."
  type        = bool
  default     = true
}

variable "secret_parameter_arns" {
  description = "SSM parameters (SecureString) to read."
  type        = list(string)
  default     = []
}

variable "secret_key_arn" {
  description = "KMS key of those parameters. If null, the AWS managed key is used."
  type        = string
  default     = null
}

variable "log_group_arn" {
  description = "Log group to write to."
  type        = string
}

variable "metrics_namespace" {
  description = "CloudWatch namespace to publish metrics to."
  type        = string
}

variable "session_manager" {
  description = "Allow authorised IAM principals to open shells through AWS Session Manager."
  type        = bool
}
