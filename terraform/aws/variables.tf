variable "name" {
  description = "Name of the deployment, included in the name of every resource. The private hosted zone is NAME.internal."
  type        = string
  default     = "redoubt"
  validation {
    condition     = can(regex("^[a-z][a-z0-9-]{1,19}[a-z0-9]$", var.name))
    error_message = "The name must have 3 to 21 lowercase letters, digits and hyphens, start with a letter, and not end with a hyphen."
  }
}

# --- network

variable "availability_zones" {
  description = "Three or more availability zones to deploy in. If null, the first three of the region."
  type        = list(string)
  default     = null
  validation {
    condition     = var.availability_zones == null ? true : length(distinct(var.availability_zones)) == length(var.availability_zones) && length(var.availability_zones) >= 3
    error_message = "At least three different zones are required: with fewer, losing one zone can cost etcd its quorum."
  }
}

variable "vpc_cidr" {
  description = "CIDR range of the VPC to create."
  type        = string
  default     = "10.64.0.0/16"
  validation {
    condition     = can(cidrhost(var.vpc_cidr, 0)) && try(tonumber(split("/", var.vpc_cidr)[1]) <= 20, false)
    error_message = "Must be an IPv4 CIDR range of size /20 or larger."
  }
}

variable "existing_vpc" {
  description = "An existing VPC to use instead: its ID, a private subnet for each of three or more zones, and the route tables to attach the S3 endpoint to (empty if it already has one). Set interface_endpoints to the endpoints that it lacks."
  type = object({
    vpc_id          = string
    subnet_ids      = map(string)
    route_table_ids = optional(list(string), [])
  })
  default = null
  validation {
    condition     = var.existing_vpc == null ? true : length(var.existing_vpc.subnet_ids) >= 3
    error_message = "A subnet is required in each of at least three zones."
  }
}

variable "nat_gateways" {
  description = "none: machines reach AWS only through VPC endpoints, and binaries must be in S3. single or per_az: they can also reach the internet."
  type        = string
  default     = "none"
  validation {
    condition     = contains(["none", "single", "per_az"], var.nat_gateways)
    error_message = "Must be none, single or per_az."
  }
  validation {
    condition = var.nat_gateways != "none" || var.existing_vpc != null || alltrue([
      for url in concat([var.redoubt_binary.url, var.etcd_binary.url], [for engine in values(var.engines) : engine.url]) : startswith(url, "s3://")
    ])
    error_message = "Without NAT gateways, machines cannot fetch https:// URLs: put the binaries in S3, or choose single or per_az."
  }
}

variable "interface_endpoints" {
  description = "AWS services that get an interface endpoint. The default covers what machines need without NAT."
  type        = list(string)
  default     = ["acm-pca", "autoscaling", "kms", "logs", "monitoring", "ssm", "ssmmessages"]
}

variable "client_security_group_ids" {
  description = "Security groups of Redis clients and API clients."
  type        = list(string)
  default     = []
}

variable "client_cidrs" {
  description = "CIDR ranges of Redis clients and API clients."
  type        = list(string)
  default     = []
  validation {
    condition     = alltrue([for cidr in var.client_cidrs : can(cidrhost(cidr, 0)) && cidr != "0.0.0.0/0"])
    error_message = "Must be ranges in CIDR notation; 0.0.0.0/0 is not allowed."
  }
}

variable "prometheus_security_group_ids" {
  description = "Security groups of Prometheus servers that scrape etcd (port 2381), the host agents and the control plane (port 9121)."
  type        = list(string)
  default     = []
}

# --- programs

variable "redoubt_binary" {
  description = "The redoubt binary: an s3:// or https:// URL, and the file's SHA-256. Before you change it, list its current version in engines."
  type        = object({ url = string, sha256 = string })
  validation {
    condition     = can(regex("^(s3|https)://.+/.+", var.redoubt_binary.url)) && can(regex("^[0-9a-f]{64}$", var.redoubt_binary.sha256))
    error_message = "The URL must start with s3:// or https://, and the SHA-256 must be 64 hexadecimal digits."
  }
}

variable "engines" {
  description = "Versions of redoubt that nodes can run, keyed by version, for rolling upgrades. If empty, nodes run redoubt_binary, which then must not change: list the old version here first, because replacement hosts get only these versions. Remove a version once no cluster uses it."
  type        = map(object({ url = string, sha256 = string }))
  default     = {}
  validation {
    condition     = alltrue([for engine in values(var.engines) : can(regex("^(s3|https)://.+/.+", engine.url)) && can(regex("^[0-9a-f]{64}$", engine.sha256))])
    error_message = "Each URL must start with s3:// or https://, and each SHA-256 must be 64 hexadecimal digits."
  }
}

variable "etcd_binary" {
  description = "Release archive (tar) of etcd 3.7 with etcd and etcdctl: an s3:// or https:// URL, and its SHA-256."
  type        = object({ url = string, sha256 = string })
  validation {
    condition     = can(regex("^(s3|https)://.+/.+", var.etcd_binary.url)) && can(regex("^[0-9a-f]{64}$", var.etcd_binary.sha256))
    error_message = "The URL must start with s3:// or https://, and the SHA-256 must be 64 hexadecimal digits."
  }
}

variable "architecture" {
  description = "CPU architecture of the AMI, the instance types and the binaries: arm64 or x86_64."
  type        = string
  default     = "arm64"
  validation {
    condition     = contains(["arm64", "x86_64"], var.architecture)
    error_message = "Must be arm64 or x86_64."
  }
}

variable "ami_id" {
  description = "Amazon Linux 2023 AMI. If null, the latest. Running etcd members keep their AMI until they are replaced."
  type        = string
  default     = null
}

# --- etcd

variable "etcd_members" {
  description = "Number of etcd members, spread across the zones: 3 or 5."
  type        = number
  default     = 3
  validation {
    condition     = contains([3, 5], var.etcd_members)
    error_message = "Number of members: 3 or 5."
  }
}

variable "shards_per_etcd" {
  description = "Number of shards that each etcd cluster is sized for, summed over all clusters; one without cluster mode counts as one. It sets the defaults of etcd's quota, data volume and instance type. If null, they suit up to 8."
  type        = number
  default     = null
  validation {
    condition     = contains(range(1, 65), coalesce(var.shards_per_etcd, 1))
    error_message = "Must be a whole number from 1 to 64. Spread more shards over additional_etcd_clusters."
  }
}

variable "etcd_instance_type" {
  description = "Instance type of the etcd members. With instance_store it needs an NVMe disk, preferably two. If null, m7g.large, or a larger m7g for more than 8 shards_per_etcd."
  type        = string
  default     = null
}

variable "etcd_storage" {
  description = "Storage for etcd's write-ahead log and data. ebs: two volumes per member, which outlive the instance. instance_store: local NVMe, which is faster, but a member that stops must rejoin the cluster. Each write waits for the fsync of the second-fastest member."
  type = object({
    kind            = optional(string, "ebs")
    volume_type     = optional(string, "gp3") # or io2, which syncs faster
    wal_size        = optional(number, 20)    # GiB; 30 s of writes at least
    wal_iops        = optional(number, 6000)
    wal_throughput  = optional(number, 250) # MiB/s, gp3 only
    data_size       = optional(number)      # GiB; default: twice the quota, and at least 40
    data_iops       = optional(number, 3000)
    data_throughput = optional(number, 125)
  })
  default = {}
  validation {
    condition     = contains(["ebs", "instance_store"], var.etcd_storage.kind) && contains(["gp3", "io2"], var.etcd_storage.volume_type)
    error_message = "kind must be ebs or instance_store, and volume_type must be gp3 or io2."
  }
  validation {
    condition     = var.etcd_storage.wal_size >= 4 && coalesce(var.etcd_storage.data_size, local.etcd_default_data_size) * local.gib >= 2 * local.etcd_quota
    error_message = "The log volume needs at least 4 GiB, and the data volume twice etcd's quota, because a snapshot received from another member is stored next to the database."
  }
}

variable "etcd_settings" {
  description = "etcd's quota in bytes, which should be at least four times the sum of all shards' head limits, and its election timeout and heartbeat interval in ms, which bound how quickly a failed primary is replaced."
  type = object({
    quota_bytes      = optional(number) # default: 1 GiB for each of shards_per_etcd, and at least 8 GiB
    election_timeout = optional(number, 500)
    heartbeat        = optional(number, 50)
  })
  default = {}
  validation {
    condition     = coalesce(var.etcd_settings.quota_bytes, local.etcd_default_quota) >= coalesce(var.shards_per_etcd, 1) * local.quota_per_shard && var.etcd_settings.election_timeout >= 5 * var.etcd_settings.heartbeat && var.etcd_settings.election_timeout <= 50000
    error_message = "The quota must be at least 1 GiB per shard (shards_per_etcd), and the election timeout at least five heartbeats and at most 50 s."
  }
}

variable "additional_etcd_clusters" {
  description = "More etcd clusters for the logs of shards, by name, each with optional members, instance_type and register. They use etcd_storage and etcd_settings. Retire one before you remove it (docs/operating/etcd-clusters.md)."
  type = map(object({
    members       = optional(number, 3)
    instance_type = optional(string)     # default: etcd_instance_type
    register      = optional(bool, true) # whether the control plane registers it at startup
  }))
  default  = {}
  nullable = false
  validation {
    condition     = alltrue([for name in keys(var.additional_etcd_clusters) : can(regex("^[a-z]([a-z0-9-]{0,14}[a-z0-9])?$", name)) && name != "main"])
    error_message = "A name must have 1 to 16 lowercase letters, digits and hyphens, start with a letter, and not end with a hyphen. The name main is reserved."
  }
  validation {
    condition     = alltrue([for etcd in values(var.additional_etcd_clusters) : contains([3, 5], etcd.members)])
    error_message = "Number of members: 3 or 5."
  }
}

# --- hosts

variable "hosts_per_az" {
  description = "Number of hosts in each zone."
  type        = number
  default     = 1
  validation {
    condition     = var.hosts_per_az >= 1 && var.hosts_per_az <= 100 && floor(var.hosts_per_az) == var.hosts_per_az
    error_message = "Must be between 1 and 100."
  }
}

variable "host_instance_type" {
  description = "Instance type of hosts."
  type        = string
  default     = "r7g.xlarge"
}

variable "host_memory_percent" {
  description = "Percentage of a host's memory that is available to its nodes."
  type        = number
  default     = 85
  validation {
    condition     = var.host_memory_percent >= 10 && var.host_memory_percent <= 95
    error_message = "Must be between 10 and 95."
  }
}

variable "host_root_volume_size" {
  description = "Size of a host's root volume in GiB. It holds binaries, logs and temporary snapshot files."
  type        = number
  default     = 50
  validation {
    condition     = var.host_root_volume_size >= 20
    error_message = "Must be at least 20 GiB."
  }
}

variable "node_ports" {
  description = "Port range on which nodes serve Redis clients."
  type        = object({ first = number, last = number })
  default     = { first = 6379, last = 6479 }
  validation {
    condition     = var.node_ports.first >= 1024 && var.node_ports.last <= 65535 && var.node_ports.first <= var.node_ports.last
    error_message = "Ports must be between 1024 and 65535, and the first must not be greater than the last."
  }
}

variable "endpoint_address" {
  description = "DNS name that reaches all hosts, used as the permanent address of cluster endpoints. A name in NAME.internal, such as db.NAME.internal, is created and kept up to date. You manage any other name yourself, as a DNS record or a load balancer that covers node_ports on all hosts. If null, each cluster's endpoints use the address of one host, which changes if that host is lost."
  type        = string
  default     = null
  validation {
    condition     = var.endpoint_address == null ? true : can(regex("^[a-z0-9-]+(\\.[a-z0-9-]+)+$", var.endpoint_address))
    error_message = "Must be a lowercase host name without a port."
  }
  validation {
    condition     = var.endpoint_address == null ? true : !can(regex("^(control|etcd-\\d+)\\.${var.name}\\.internal$", var.endpoint_address))
    error_message = "This name is already used by the control plane or an etcd member."
  }
}

variable "drain_seconds" {
  description = "Seconds that a host has to fail over its shards before Auto Scaling terminates it."
  type        = number
  default     = 240
  validation {
    condition     = var.drain_seconds >= 30 && var.drain_seconds <= 7000
    error_message = "Must be between 30 and 7000 seconds."
  }
}

# --- control plane

variable "control_instances" {
  description = "Number of control plane instances. One is the leader and the others are standbys."
  type        = number
  default     = 2
  validation {
    condition     = var.control_instances >= 2 && var.control_instances <= 10
    error_message = "Must be between 2 and 10: with a single instance, failed hosts are not replaced while it is down."
  }
}

variable "control_instance_type" {
  description = "Instance type of the control plane. It needs 512 MiB for each snapshot that it is creating, and memory for the data of any RDB files that it imports."
  type        = string
  default     = "r7g.large"
}

variable "control_root_volume_size" {
  description = "Size of the control plane's root volume in GiB. It holds temporary snapshot files."
  type        = number
  default     = 50
  validation {
    condition     = var.control_root_volume_size >= 20
    error_message = "Must be at least 20 GiB."
  }
}

variable "deletion_protection" {
  description = "Protect the control plane's load balancer from deletion."
  type        = bool
  default     = false
}

# --- storage and keys

variable "bucket_name" {
  description = "Name of the bucket. If null, NAME-ACCOUNT-REGION."
  type        = string
  default     = null
}

variable "bucket_prefix" {
  description = "Key prefix of the data in the bucket."
  type        = string
  default     = "redoubt"
  validation {
    condition     = can(regex("^[A-Za-z0-9._-]+(/[A-Za-z0-9._-]+)*$", var.bucket_prefix))
    error_message = "Must consist of letters, digits, dots, hyphens and underscores, in segments separated by single slashes."
  }
}

variable "noncurrent_version_days" {
  description = "Number of days for which a deleted object can be recovered."
  type        = number
  default     = 14
  validation {
    condition     = var.noncurrent_version_days >= 1
    error_message = "Must be at least one day."
  }
}

variable "force_destroy_bucket" {
  description = "Allow terraform destroy to delete the bucket and all data in it."
  type        = bool
  default     = false
}

variable "certificate_authority_arn" {
  description = "An existing private CA (ACM PCA) to issue the machines' certificates. If null, one is created."
  type        = string
  default     = null
  validation {
    condition     = var.certificate_authority_arn == null ? true : can(regex("^arn:[a-z-]+:acm-pca:[a-z0-9-]+:[0-9]{12}:certificate-authority/.+$", var.certificate_authority_arn))
    error_message = "Must be the ARN of a private certificate authority."
  }
}

# --- watching

variable "alarm_topic_arns" {
  description = "SNS topics to notify of alarms."
  type        = list(string)
  default     = []
}

variable "alarm_clusters" {
  description = "Names of clusters that raise an alarm when they have no primary. Add them after they are created."
  type        = list(string)
  default     = []
}

variable "alarm_thresholds" {
  description = "Alarm thresholds: etcd's p99 fsync latency in ms, and usage levels in percent."
  type = object({
    etcd_sync_ms       = optional(number, 10)
    etcd_quota_percent = optional(number, 70)
    head_fill_percent  = optional(number, 50)
    memory_percent     = optional(number, 92)
    disk_percent       = optional(number, 80)
    snapshot_days      = optional(number, 7)
  })
  default = {}
}

variable "log_retention_days" {
  description = "Log retention in days. Must be a value that CloudWatch Logs supports."
  type        = number
  default     = 30
  validation {
    condition     = contains([1, 3, 5, 7, 14, 30, 60, 90, 120, 150, 180, 365, 400, 545, 731, 1096, 1827, 2192, 2557, 2922, 3288, 3653], var.log_retention_days)
    error_message = "Must be a CloudWatch Logs retention period: 1, 3, 5, 7, 14, 30, 60, 90, ... days."
  }
}

variable "session_manager" {
  description = "Allow authorised IAM principals to open shells on the machines through AWS Session Manager. There is no SSH access."
  type        = bool
  default     = true
}

variable "encryption" {
  description = "Encrypt the log of new clusters, and private keys in etcd, with the deployment's KMS key. It cannot be disabled once clusters have used it."
  type        = bool
  default     = true
}

variable "cluster_keys" {
  description = "Names of clusters that get their own KMS key. Terraform refuses to delete such a key (terraform/README.md)."
  type        = set(string)
  default     = []
  validation {
    condition     = alltrue([for name in var.cluster_keys : can(regex("^[a-z0-9-]{1,63}$", name))])
    error_message = "Must be cluster names: lowercase letters, digits and hyphens."
  }
  validation {
    condition     = var.encryption || length(var.cluster_keys) == 0
    error_message = "cluster_keys requires encryption = true."
  }
}

variable "own_key_arns" {
  description = "Your own KMS keys that clusters may use as kms_key_arn."
  type        = list(string)
  default     = []
  validation {
    condition     = alltrue([for arn in var.own_key_arns : can(regex("^arn:aws[a-z-]*:kms:[a-z0-9-]+:[0-9]{12}:key/[A-Za-z0-9-]+$", arn))])
    error_message = "Must be key ARNs (arn:aws:kms:REGION:ACCOUNT:key/ID), not aliases or patterns."
  }
  validation {
    condition     = var.encryption || length(var.own_key_arns) == 0
    error_message = "cluster_keys requires encryption = true."
  }
}

variable "isolation" {
  description = "Restrict each host to its own clusters in etcd and S3. Use on for a new deployment. Migrate a running deployment in steps: off, etcd, hosts, on (terraform/README.md)."
  type        = string
  default     = "off"
  validation {
    condition     = contains(["off", "etcd", "hosts", "on"], var.isolation)
    error_message = "Must be off, etcd, hosts or on."
  }
}

variable "audit" {
  description = "Create a bucket for audit events, which Object Lock retains for the given days in GOVERNANCE or COMPLIANCE mode. If null, audit events go only to the machines' logs."
  type        = object({ days = number, mode = optional(string, "GOVERNANCE") })
  default     = null
  validation {
    condition     = var.audit == null ? true : var.audit.days >= 1 && var.audit.days <= 36500 && floor(var.audit.days) == var.audit.days && contains(["GOVERNANCE", "COMPLIANCE"], var.audit.mode)
    error_message = "days must be an integer from 1 to 36500, and mode must be GOVERNANCE or COMPLIANCE."
  }
}

variable "oidc" {
  description = "Contents of the control plane's --oidc-file: the OpenID Connect identities that the API accepts (docs/operating/control-plane.md). If null, none are accepted."
  type        = string
  default     = null
  validation {
    condition     = var.oidc == null || var.existing_vpc != null || var.nat_gateways != "none"
    error_message = "oidc requires nat_gateways, because the control plane fetches the issuers' keys."
  }
}

variable "multi_region_key" {
  description = "A multi-Region KMS key for new clusters and the control plane, which mirrors need: off, primary (creates one) or replica (of primary_key_arn). Existing keys stay. Terraform refuses a later change, which would delete the key."
  type        = string
  default     = "off"
  validation {
    condition     = contains(var.encryption ? ["off", "primary", "replica"] : ["off"], var.multi_region_key)
    error_message = "Must be off, primary or replica, and off without encryption."
  }
}

variable "primary_key_arn" {
  description = "The other region's output multi_region_key_arn, for a replica."
  type        = string
  default     = null
  validation {
    condition     = var.multi_region_key == "replica" ? can(regex("^arn:.*:key/mrk-", var.primary_key_arn)) : var.primary_key_arn == null
    error_message = "Must be the ARN of a multi-Region key if multi_region_key is replica, and null otherwise."
  }
}

variable "backup_state" {
  description = "Keep an encrypted copy of the control plane's users, tokens and CAs in the bucket and its mirrors (--backup-state). Without it, they are lost with etcd. If null, it is on with encryption."
  type        = bool
  default     = null
  validation {
    condition     = var.encryption || var.backup_state != true
    error_message = "backup_state requires encryption = true."
  }
}

variable "mirror_stores" {
  description = "Stores of other regions that clusters can name in mirror_store: the bucket, prefix, region and KMS key (that region's output kms_key_arn) of each. Its replicas of the multi-Region keys are granted too."
  type        = map(object({ bucket = string, prefix = string, region = string, kms_key_arn = string }))
  default     = {}
  validation {
    condition     = length(var.mirror_stores) == 0 || var.existing_vpc != null || var.nat_gateways != "none"
    error_message = "mirror_stores requires nat_gateways, because the S3 endpoint reaches only this region."
  }
}

variable "snapshot_import" {
  description = "Buckets in this region whose RDB files can be loaded into new clusters (snapshot_uris), and the KMS keys of those files."
  type        = object({ buckets = optional(list(string), []), kms_key_arns = optional(list(string), []) })
  default     = {}
  nullable    = false
}

variable "import_sources" {
  description = "Networks and ports (default 6379) of running servers that clusters may import from (redoubt_cluster_import)."
  type        = list(object({ cidr = string, port = optional(number, 6379) }))
  default     = []
  nullable    = false
}
