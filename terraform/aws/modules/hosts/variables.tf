variable "platform" {
  description = "Placement and shared resources, the same for hosts and the control plane. The comments in its type describe each field."
  type = object({
    name       = string
    region     = string
    account_id = string
    partition  = string

    vpc_id     = string
    subnet_ids = map(string) # private, by availability zone

    ami_id               = string
    binary               = object({ url = string, sha256 = string }) # the redoubt binary
    artifact_object_arns = list(string)                              # S3 objects that binaries are read from

    # If own is true, security_group_id is etcd's security group. Otherwise etcd is reached at cidrs.
    etcd = object({
      endpoints         = list(string)
      own               = bool
      security_group_id = optional(string)
      cidrs             = optional(list(string), [])
      port              = optional(number, 2379)
    })

    # As redoubt's flags. credentials: SSM parameters (SecureString) with the keys of a
    # non-AWS service, reached at cidrs and port.
    store = object({
      url         = string
      region      = string
      endpoint    = optional(string)
      path_style  = optional(bool, false)
      credentials = optional(object({ access_key_parameter = string, secret_key_parameter = string }))
      cidrs       = optional(list(string), [])
      port        = optional(number, 443)
    })
    store_access = optional(object({ bucket_arn = string, prefix = string, kms_key_arn = string })) # Amazon S3 only

    # A private CA, or SSM parameters (SecureString) by name.
    certificate = object({
      ca_arn     = optional(string)
      parameters = optional(object({ ca = string, certificate = string, key = string }))
    })
    secret_key_arn = optional(string) # KMS key of the parameters; if null, the AWS managed key

    kms_key_arn       = string # for disks
    log_group_name    = string
    log_group_arn     = string
    metrics_namespace = string
    session_manager   = bool

    # key_arn wraps private keys in etcd and is that of clusters that name none of the others.
    # former_key_arns had that role before, and stay usable.
    encryption = optional(object({ key_arn = string, former_key_arns = optional(list(string), []), cluster_key_arns = optional(list(string), []) }))
    audit      = optional(object({ store = string })) # s3://bucket/prefix
    # See modules/isolation. Until it is enforced, hosts keep the rights that they had without it.
    isolation = optional(object({ enforced = bool, bucket = string, hosts_role_arn = string, access_point_arn = string, hosts_store = string }))
  })
}

variable "hosts_per_az" {
  description = "Number of hosts in each zone."
  type        = number
}

variable "instance_type" {
  description = "Instance type."
  type        = string
}

variable "memory_percent" {
  description = "Percentage of a host's memory that is available to its nodes."
  type        = number
}

variable "root_volume_size" {
  description = "Size of the root volume in GiB. It holds binaries, logs and temporary snapshot files."
  type        = number
}

variable "ports" {
  description = "Port range for nodes, inclusive."
  type        = object({ first = number, last = number })
}

variable "template_arn" {
  description = "Certificate template for hosts, if they use a private CA."
  type        = string
  default     = null
}

variable "client_security_group_ids" {
  description = "Security groups of Redis clients."
  type        = list(string)
}

variable "client_cidrs" {
  description = "CIDR ranges of Redis clients."
  type        = list(string)
}

variable "drain_seconds" {
  description = "Seconds that a host has to fail over its shards before Auto Scaling terminates it."
  type        = number
}

variable "engines" {
  description = "Versions of redoubt that nodes can run, keyed by version. If empty, nodes run the agent's version, and platform.binary must not change until that version is listed here."
  type        = map(object({ url = string, sha256 = string }))
}

variable "prometheus_security_group_ids" {
  description = "Security groups that may scrape the agents' metrics port. If empty, it listens only on the loopback interface."
  type        = list(string)
  default     = []
}

variable "mirror_stores" {
  description = "Stores of other regions, in which nodes look for a promotion."
  type        = map(object({ bucket = string, prefix = string, region = string, kms_key_arn = string }))
  default     = {}
}
