variable "region" {
  description = "Region to deploy in."
  type        = string
  default     = "eu-central-1"
}

variable "package" {
  description = "Redoubt's rpm package (arm64) in a bucket of that region: URL and SHA-256."
  type        = object({ url = string, sha256 = string })
}
