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

variable "role" {
  description = "hosts or control. Used in resource names and as the system user's role."
  type        = string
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
  description = "Certificate template for the machines, if they use a private CA."
  type        = string
  default     = null
}

variable "certificate_names" {
  description = "Names in the certificate in addition to the machine's address."
  type        = list(string)
  default     = []
}

variable "statements" {
  description = "Additional IAM policy statements for this role, beyond those common to all machines."
  type        = any
  default     = []
}

variable "store_delete" {
  description = "Whether the role may delete objects in the store."
  type        = bool
  default     = false
}

variable "environment" {
  description = "Environment variables for the role's scripts and units."
  type        = map(string)
}

variable "files" {
  description = "Files specific to the role, by path."
  type        = map(object({ content = string, mode = optional(string, "0644") }))
}

variable "units" {
  description = "systemd units of the role."
  type        = list(string)
}

variable "logs" {
  description = "Log files to ship, by stream name suffix. For a pattern with *, each file gets its own stream."
  type        = map(string)
}

variable "binaries" {
  description = "Binaries to install in addition to redoubt, by name."
  type        = map(object({ url = string, sha256 = string, folder = string }))
  default     = {}
}
