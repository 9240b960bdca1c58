# The rules of docs/operating/sizing.md. Clusters are created later, in another configuration, so the
# number of shards is an input.

locals {
  gib             = 1024 * 1024 * 1024
  head_limit      = 256 * 1024 * 1024 # the default; if a parameter group raises it, set etcd_settings.quota_bytes
  quota_per_shard = 4 * local.head_limit

  etcd_default_quota     = max(8, coalesce(var.shards_per_etcd, 1)) * local.quota_per_shard
  etcd_quota             = coalesce(var.etcd_settings.quota_bytes, local.etcd_default_quota)
  etcd_default_data_size = max(40, ceil(2 * local.etcd_quota / local.gib))

  # As much memory as the default quota, so that the database file stays in the page cache.
  etcd_default_instance_type = (
    local.etcd_default_quota <= 8 * local.gib ? "m7g.large" :
    local.etcd_default_quota <= 16 * local.gib ? "m7g.xlarge" :
    local.etcd_default_quota <= 32 * local.gib ? "m7g.2xlarge" : "m7g.4xlarge"
  )

  etcd_instance_type = coalesce(var.etcd_instance_type, local.etcd_default_instance_type)
  etcd_settings      = merge(var.etcd_settings, { quota_bytes = local.etcd_quota })
  etcd_storage       = merge(var.etcd_storage, { data_size = coalesce(var.etcd_storage.data_size, local.etcd_default_data_size) })
}
