variable "region" {
  description = "AWS region for the machine's API calls."
  type        = string
}


variable "binaries" {
  description = "Binaries to download at first boot. url is s3:// or https://, and sha256 is the checksum of the download. A tar archive is unpacked and its members are installed."
  type = map(object({
    url     = string
    sha256  = string
    members = optional(list(string), [])
    folder  = optional(string, "/usr/local/bin")
  }))
}

variable "certificate" {
  description = "Source of /etc/redoubt/tls/current: a private CA, or SSM parameters (SecureString) written by an operator."
  type = object({
    ca_arn       = optional(string)
    template_arn = optional(string)
    days         = optional(number, 7)
    names        = optional(list(string), [])
    common_name  = optional(string) # null: the instance's id
    parameters   = optional(object({ ca = string, certificate = string, key = string }))
  })
}

variable "environment" {
  description = "Environment variables for the machine's scripts, written to /etc/redoubt/machine.env. Do not put secrets here: user data is readable on the machine and through the EC2 API."
  type        = map(string)
}

variable "files" {
  description = "Files to write, by path."
  type        = map(object({ content = string, mode = optional(string, "0644") }))
}

variable "units" {
  description = "systemd units to enable and start, in this order, once the certificate is installed."
  type        = list(string)
}

variable "log_group" {
  description = "CloudWatch log group for logs."
  type        = string
}

variable "logs" {
  description = "Log files to ship, by stream name suffix. For a pattern with *, each file gets its own stream. Files in /var/log/redoubt are rotated at 64 MiB, keeping four old files."
  type        = map(string)
}

variable "metrics_namespace" {
  description = "CloudWatch namespace for the machine's memory and disk metrics."
  type        = string
}

variable "user" {
  description = "System user to create. It owns the certificate's private key."
  type        = string
}

variable "issuer" {
  description = "Whether the machine downloads the CA of hosts and nodes to /etc/redoubt/issuer (modules/isolation)."
  type        = bool
  default     = false
}
