data "aws_caller_identity" "current" {}
data "aws_partition" "current" {}
data "aws_region" "current" {}

data "aws_availability_zones" "available" {
  count = var.existing_vpc == null && var.availability_zones == null ? 1 : 0
  state = "available"
  filter {
    name   = "opt-in-status"
    values = ["opt-in-not-required"]
  }
}

data "aws_ssm_parameter" "image" {
  count = var.ami_id == null ? 1 : 0
  name  = "/aws/service/ami-amazon-linux-latest/al2023-ami-kernel-default-${var.architecture}"
}

locals {
  account_id = data.aws_caller_identity.current.account_id
  partition  = data.aws_partition.current.partition
  region     = data.aws_region.current.region

  zones       = coalesce(var.availability_zones, try(slice(data.aws_availability_zones.available[0].names, 0, 3), []))
  ami_id      = var.ami_id != null ? var.ami_id : nonsensitive(data.aws_ssm_parameter.image[0].value)
  bucket_name = coalesce(var.bucket_name, "${var.name}-${local.account_id}-${local.region}")
  namespace   = "Redoubt/${var.name}"

  # Known before they are there, for policies that they in turn depend on.
  hosts_role_arn   = "arn:${local.partition}:iam::${local.account_id}:role/${var.name}-hosts-${local.region}"
  access_point_arn = var.isolation == "off" ? null : "arn:${local.partition}:s3:${local.region}:${local.account_id}:accesspoint/${var.name}-hosts"

  # Without NAT there is no other way to KMS, whatever interface_endpoints lists.
  kms_endpoint = var.encryption && var.existing_vpc == null && var.nat_gateways == "none" ? ["kms"] : []

  # s3://bucket/key of each binary that is in S3.
  redoubt_urls   = concat([var.redoubt_binary.url], [for engine in values(var.engines) : engine.url])
  s3_objects     = { for url in concat(local.redoubt_urls, [var.etcd_binary.url]) : url => trimprefix(url, "s3://") if startswith(url, "s3://") }
  object_arn     = { for url, path in local.s3_objects : url => "arn:${local.partition}:s3:::${path}" }
  artifact_arns  = distinct([for path in values(local.s3_objects) : "arn:${local.partition}:s3:::${split("/", path)[0]}"])
  redoubt_object = distinct([for url in local.redoubt_urls : local.object_arn[url] if contains(keys(local.object_arn), url)])
  etcd_object    = [for url in [var.etcd_binary.url] : local.object_arn[url] if contains(keys(local.object_arn), url)]
}

module "network" {
  source               = "./modules/network"
  name                 = var.name
  region               = local.region
  vpc_cidr             = var.vpc_cidr
  availability_zones   = local.zones
  existing_vpc         = var.existing_vpc
  nat_gateways         = var.nat_gateways
  interface_endpoints  = distinct(concat(var.interface_endpoints, local.kms_endpoint))
  bucket_arn           = module.storage.bucket_arn
  artifact_bucket_arns = local.artifact_arns
  import_bucket_arns   = [for name in var.snapshot_import.buckets : "arn:${local.partition}:s3:::${name}"]
  other_bucket_arns    = concat(module.isolation[*].bucket_arn, module.audit[*].bucket_arn)
  access_point_arn     = local.access_point_arn
}

module "storage" {
  source                  = "./modules/storage"
  name                    = var.name
  account_id              = local.account_id
  region                  = local.region
  partition               = local.partition
  bucket_name             = local.bucket_name
  prefix                  = var.bucket_prefix
  noncurrent_version_days = var.noncurrent_version_days
  force_destroy           = var.force_destroy_bucket
  cluster_keys            = var.cluster_keys
  own_key_arns            = var.own_key_arns
  multi_region_key        = var.multi_region_key
  primary_key_arn         = var.primary_key_arn
  hosts                   = { role_arn = local.hosts_role_arn, access_point_arn = local.access_point_arn }
}

# Refuses a plan that would delete or replace the multi-Region key: see ../README.md#encryption. The key itself has no
# prevent_destroy, because aws-servers shares it and must remain destroyable.
resource "terraform_data" "multi_region_key_in_use" {
  for_each         = setsubtract([var.multi_region_key], ["off"])
  triggers_replace = var.primary_key_arn

  lifecycle {
    prevent_destroy = true
  }

  # Until the key exists, a value that AWS has refused can be corrected.
  depends_on = [module.storage]
}

module "isolation" {
  count             = var.isolation == "off" ? 0 : 1
  source            = "./modules/isolation"
  partition         = local.partition
  bucket_name       = "${var.name}-${local.account_id}-${local.region}-machines"
  kms_key_arn       = module.storage.kms_key_arn
  store_bucket      = module.storage.bucket
  access_point_name = basename(local.access_point_arn)
  vpc_id            = module.network.vpc_id
}

module "audit" {
  count       = var.audit == null ? 0 : 1
  source      = "./modules/audit"
  partition   = local.partition
  bucket_name = "${var.name}-${local.account_id}-${local.region}-audit"
  days        = var.audit.days
  mode        = var.audit.mode
}

module "certificates" {
  source          = "./modules/certificates"
  name            = var.name
  partition       = local.partition
  existing_ca_arn = var.certificate_authority_arn
}

resource "aws_cloudwatch_log_group" "this" {
  name              = "/redoubt/${var.name}/machines"
  retention_in_days = var.log_retention_days
  kms_key_id        = module.storage.kms_key_arn
}

module "etcd" {
  source                        = "./modules/etcd"
  name                          = var.name
  region                        = local.region
  account_id                    = local.account_id
  partition                     = local.partition
  vpc_id                        = module.network.vpc_id
  subnet_ids                    = module.network.subnet_ids
  zone_id                       = module.network.zone_id
  zone_name                     = module.network.zone_name
  members                       = var.etcd_members
  instance_type                 = local.etcd_instance_type
  ami_id                        = local.ami_id
  storage                       = local.etcd_storage
  settings                      = local.etcd_settings
  binary                        = var.etcd_binary
  artifact_object_arns          = local.etcd_object
  ca_arn                        = module.certificates.ca_arn
  template_arn                  = module.certificates.template_arns.etcd
  kms_key_arn                   = module.storage.kms_key_arn
  client_security_group_ids     = local.etcd_clients
  prometheus_security_group_ids = var.prometheus_security_group_ids
  log_group_name                = aws_cloudwatch_log_group.this.name
  log_group_arn                 = aws_cloudwatch_log_group.this.arn
  metrics_namespace             = local.namespace
  session_manager               = var.session_manager
  isolation                     = var.isolation == "off" ? null : { bucket = module.isolation[0].bucket }
}

locals {
  platform = {
    name                 = var.name
    region               = local.region
    account_id           = local.account_id
    partition            = local.partition
    vpc_id               = module.network.vpc_id
    subnet_ids           = module.network.subnet_ids
    ami_id               = local.ami_id
    binary               = var.redoubt_binary
    artifact_object_arns = local.redoubt_object
    etcd                 = { endpoints = module.etcd.endpoints, own = true, security_group_id = module.etcd.security_group_id }
    store                = { url = module.storage.store, region = local.region }
    store_access         = { bucket_arn = module.storage.bucket_arn, prefix = var.bucket_prefix, kms_key_arn = module.storage.kms_key_arn }
    certificate          = { ca_arn = module.certificates.ca_arn }
    kms_key_arn          = module.storage.kms_key_arn
    log_group_name       = aws_cloudwatch_log_group.this.name
    log_group_arn        = aws_cloudwatch_log_group.this.arn
    metrics_namespace    = local.namespace
    session_manager      = var.session_manager

    encryption = var.encryption ? {
      key_arn          = var.multi_region_key == "off" ? module.storage.kms_key_arn : module.storage.multi_region_key_arn
      former_key_arns  = var.multi_region_key == "off" ? [] : [module.storage.kms_key_arn]
      cluster_key_arns = concat(values(module.storage.cluster_key_arns), var.own_key_arns)
    } : null
    audit = var.audit == null ? null : { store = module.audit[0].store }
    isolation = contains(["hosts", "on"], var.isolation) ? {
      enforced         = var.isolation == "on"
      bucket           = module.isolation[0].bucket
      hosts_role_arn   = local.hosts_role_arn
      access_point_arn = local.access_point_arn
      hosts_store      = "s3://${module.isolation[0].access_point_alias}/${var.bucket_prefix}"
    } : null
  }
}

module "hosts" {
  source                    = "./modules/hosts"
  platform                  = local.platform
  hosts_per_az              = var.hosts_per_az
  instance_type             = var.host_instance_type
  memory_percent            = var.host_memory_percent
  root_volume_size          = var.host_root_volume_size
  ports                     = var.node_ports
  engines                   = var.engines
  template_arn              = module.certificates.template_arns.hosts
  client_security_group_ids = var.client_security_group_ids
  client_cidrs              = var.client_cidrs
  drain_seconds             = var.drain_seconds
  mirror_stores             = var.mirror_stores

  prometheus_security_group_ids = var.prometheus_security_group_ids
}

# A name in the deployment's own zone is made here; any other is the user's.
module "endpoint" {
  count                   = try(endswith(var.endpoint_address, ".${var.name}.internal"), false) ? 1 : 0
  source                  = "./modules/endpoint"
  name                    = var.name
  region                  = local.region
  account_id              = local.account_id
  partition               = local.partition
  zone_id                 = module.network.zone_id
  address                 = var.endpoint_address
  autoscaling_group_names = values(module.hosts.autoscaling_group_names)
}

module "control" {
  source                    = "./modules/control"
  platform                  = local.platform
  instances                 = var.control_instances
  instance_type             = var.control_instance_type
  root_volume_size          = var.control_root_volume_size
  template_arn              = module.certificates.template_arns.control
  zone_id                   = module.network.zone_id
  host_name                 = "control.${module.network.zone_name}"
  endpoint_address          = var.endpoint_address
  client_security_group_ids = var.client_security_group_ids
  client_cidrs              = var.client_cidrs
  deletion_protection       = var.deletion_protection
  etcd_clusters             = { for name, etcd in var.additional_etcd_clusters : name => local.additional_etcd_endpoints[name] if etcd.register }
  oidc                      = var.oidc
  backup_state              = var.backup_state
  mirror_stores             = var.mirror_stores
  snapshot_import           = var.snapshot_import
  import_sources            = var.import_sources
  nodes                     = { security_group_id = module.hosts.security_group_id, ports = var.node_ports }

  prometheus_security_group_ids = var.prometheus_security_group_ids
}

module "monitoring" {
  source            = "./modules/monitoring"
  name              = var.name
  metrics_namespace = local.namespace
  topic_arns        = var.alarm_topic_arns
  clusters          = var.alarm_clusters
  etcd              = { instance_ids = local.etcd_instance_ids }
  autoscaling_groups = merge(
    { control = module.control.autoscaling_group_name },
    { for zone, name in module.hosts.autoscaling_group_names : "hosts-${zone}" => name },
  )
  endpoint   = one([for endpoint in module.endpoint : { state_machine_arn = endpoint.state_machine_arn }])
  control    = { target_group = module.control.target_group_arn_suffix, load_balancer = module.control.load_balancer_arn_suffix }
  thresholds = var.alarm_thresholds
  isolation  = contains(["hosts", "on"], var.isolation)
}
