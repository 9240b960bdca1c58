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

variable "instances" {
  description = "Number of control plane instances. One is the leader and the others are standbys."
  type        = number
}

variable "instance_type" {
  description = "Instance type."
  type        = string
}

variable "root_volume_size" {
  description = "Size of the root volume in GiB."
  type        = number
}

variable "template_arn" {
  description = "Certificate template for the control plane, if it uses a private CA."
  type        = string
  default     = null
}

variable "zone_id" {
  description = "Private hosted zone for the control plane's DNS name."
  type        = string
}

variable "host_name" {
  description = "DNS name of the control plane."
  type        = string
}

variable "endpoint_address" {
  description = "DNS name that resolves to all hosts, used as the address of cluster endpoints. If null, each cluster's endpoint is the address of one host."
  type        = string
  default     = null
}

variable "client_security_group_ids" {
  description = "Security groups that may call the API."
  type        = list(string)
}

variable "client_cidrs" {
  description = "CIDR ranges that may call the API."
  type        = list(string)
}

variable "deletion_protection" {
  description = "Protect the load balancer from deletion."
  type        = bool
}

variable "prometheus_security_group_ids" {
  description = "Security groups that may scrape the metrics port. If empty, it listens only on the loopback interface."
  type        = list(string)
  default     = []
}

variable "oidc" {
  description = "Contents of the control plane's --oidc-file: the OpenID Connect identities that the API accepts (docs/operating/control-plane.md). If null, none are accepted."
  type        = string
  default     = null
}

variable "mirror_stores" {
  description = "Stores of other regions that clusters can name in mirror_store: the bucket, prefix, region and KMS key of each."
  type        = map(object({ bucket = string, prefix = string, region = string, kms_key_arn = string }))
  default     = {}
  validation {
    condition     = alltrue([for name, store in var.mirror_stores : can(regex("^[a-z](-?[a-z0-9])* [a-z0-9.-]+(/[A-Za-z0-9._-]+)+$", "${name} ${store.bucket}/${store.prefix}"))])
    error_message = "Each of mirror_stores needs a lower-case name, a bucket name, and a prefix without a slash at either end."
  }
}

variable "snapshot_import" {
  description = "Buckets in this region whose RDB files can be loaded into new clusters (snapshot_uris), and the KMS keys of those files."
  type        = object({ buckets = optional(list(string), []), kms_key_arns = optional(list(string), []) })
  default     = {}
  nullable    = false
  validation {
    condition     = alltrue([for name in var.snapshot_import.buckets : can(regex("^[a-z0-9][a-z0-9.-]{1,61}[a-z0-9]$", name))])
    error_message = "snapshot_import.buckets must be bucket names, such as memorydb-exports."
  }
}

variable "nodes" {
  description = "Security group and ports of the nodes, which the control plane queries for the console. If null, it cannot reach them."
  type        = object({ security_group_id = string, ports = object({ first = number, last = number }) })
  default     = null
}

variable "import_sources" {
  description = "Networks and ports (default 6379) of running servers that clusters may import from (redoubt_cluster_import)."
  type        = list(object({ cidr = string, port = optional(number, 6379) }))
  default     = []
  nullable    = false
  validation {
    condition     = alltrue([for s in var.import_sources : can(cidrnetmask(s.cidr)) && s.port >= 1 && s.port <= 65535])
    error_message = "Each entry of import_sources needs an IPv4 network such as 10.1.0.0/24, and a port from 1 to 65535."
  }
}

variable "etcd_clusters" {
  description = "Additional etcd clusters to register: the URLs of their members, by name."
  type        = map(list(string))
  default     = {}
}

variable "backup_state" {
  description = "Keep an encrypted copy of the control plane's users, tokens and CAs in the bucket and its mirrors (--backup-state). If null, it is on with encryption."
  type        = bool
  default     = null
}
