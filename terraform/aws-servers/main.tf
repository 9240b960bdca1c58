data "aws_caller_identity" "current" {}
data "aws_partition" "current" {}
data "aws_region" "current" {}

locals {
  account_id = data.aws_caller_identity.current.account_id
  partition  = data.aws_partition.current.partition
  region     = data.aws_region.current.region

  zones            = var.existing_vpc == null ? var.availability_zones : sort(keys(var.existing_vpc.subnet_ids))
  servers          = { for i, name in ["a", "b", "c"] : name => local.zones[i] }
  instance_type    = coalesce(var.instance_type, var.architecture == "arm64" ? "r7g.xlarge" : "r7i.xlarge")
  endpoint_address = "db.${var.name}.internal"
  parameters       = "/redoubt/${var.name}"
  prefix           = "redoubt"
  package_arns     = startswith(var.package.url, "s3://") ? ["arn:${local.partition}:s3:::${trimprefix(var.package.url, "s3://")}"] : []
  import_patterns  = ["*.rdb", "*.rdb.gz"]
}

module "network" {
  source               = "../aws/modules/network"
  name                 = var.name
  region               = local.region
  vpc_cidr             = var.vpc_cidr
  availability_zones   = local.zones
  existing_vpc         = var.existing_vpc
  nat_gateways         = var.nat_gateways
  interface_endpoints  = var.interface_endpoints
  bucket_arn           = module.storage.bucket_arn
  extra_bucket_actions = ["s3:GetLifecycleConfiguration"]
  artifact_bucket_arns = [for arn in local.package_arns : split("/", arn)[0]]
  other_bucket_arns    = [for store in var.other_stores : "arn:${local.partition}:s3:::${store.bucket}"]
  import_bucket_arns   = var.import_bucket_arns
  import_patterns      = local.import_patterns
}

module "storage" {
  source                  = "../aws/modules/storage"
  name                    = var.name
  account_id              = local.account_id
  region                  = local.region
  partition               = local.partition
  bucket_name             = coalesce(var.bucket_name, "${var.name}-${local.account_id}-${local.region}")
  prefix                  = local.prefix
  noncurrent_version_days = var.noncurrent_version_days
  force_destroy           = var.force_destroy_bucket

  # The master key. A standby needs a replica of it, and KMS cannot make a key multi-Region later.
  multi_region_key = var.replica_of == null ? "primary" : "replica"
  primary_key_arn  = one(var.replica_of[*].master_key_arn)
}

# The clusters' 101 ports exceed a load balancer's listeners, so the name has all three addresses.
resource "aws_route53_record" "endpoint" {
  zone_id = module.network.zone_id
  name    = local.endpoint_address
  type    = "A"
  ttl     = 60
  records = [for interface in aws_network_interface.server : interface.private_ip]
}

# Not in the user data, which a running instance keeps for life.
resource "aws_ssm_parameter" "package" {
  name           = "${local.parameters}/package"
  type           = "String"
  insecure_value = "${var.package.url} ${var.package.sha256}"
}

# The servers write these. With value instead of value_wo, a refresh would copy the tokens into the state.
resource "aws_ssm_parameter" "secret" {
  for_each         = toset(["join", "api-token", "api-ca"])
  name             = "${local.parameters}/${each.key}"
  type             = "SecureString"
  key_id           = module.storage.kms_key_arn
  value_wo         = "none"
  value_wo_version = 1
}

locals {
  # A change to one of these would replace the bucket, the master key or all servers at once, so its plan fails.
  fixed = {
    name               = var.name
    architecture       = var.architecture
    availability_zones = jsonencode(var.availability_zones)
    vpc_cidr           = var.vpc_cidr
    existing_vpc       = jsonencode(var.existing_vpc)
    bucket_name        = jsonencode(var.bucket_name)
    replica_of         = jsonencode(var.replica_of)

    # These are part of the bucket's default name. A depends_on of the module can leave them unknown.
    account_id = local.account_id
    region     = local.region
  }

  # False in the plan that creates the servers, where an input may be unknown.
  installed = anytrue([for pin in terraform_data.fixed : pin.triggers_replace != plantimestamp()])
  changed   = local.installed ? [for name, pin in terraform_data.fixed : name if pin.input != local.fixed[name]] : []
}

resource "terraform_data" "fixed" {
  for_each = local.fixed
  input    = each.value

  # Ignored after the creation, so it replaces nothing. It records which plan created this resource.
  triggers_replace = plantimestamp()

  lifecycle {
    ignore_changes = [input, triggers_replace]
    postcondition {
      condition     = self.input == each.value
      error_message = "${each.key} cannot change once the servers exist. Set it back to ${self.input}."
    }
  }

  # Until then, a value that AWS has refused can be corrected.
  depends_on = [aws_volume_attachment.server]
}

# Terraform postpones a condition on an unknown value until the apply, which first destroys what it replaces.
# An unknown count fails the plan instead. Its error quotes the line, so the comment there is the message.
resource "terraform_data" "fixed_inputs_are_known" {
  count = length(local.changed) # A fixed input is unknown until the apply, and could replace the servers or the bucket. Undo that change, or first apply what the module depends on with -target.
}
