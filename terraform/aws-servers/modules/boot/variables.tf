variable "server" {
  description = "The server's name, zone, IP address and EBS volume. Only the server named a founds an installation."
  type        = object({ name = string, zone = string, address = string, volume_id = string })
}

variable "installation" {
  description = "What the servers share: the region, the store, the DNS name, the master key, and the path and KMS key of the SSM parameters."
  type = object({
    region            = string
    store             = string
    endpoint_address  = string
    master_key_arn    = string
    parameters        = string
    parameter_key_arn = string
  })
}
