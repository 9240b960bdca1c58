# Each resource and data source of the provider of this release.

terraform {
  required_version = ">= 1.11"
  required_providers {
    redoubt = {
      source = "terraform.local/redoubtdb/redoubt"
    }
  }
}

# Where the control plane is comes from the environment.
provider "redoubt" {
  default_tags {
    tags = { owner = "golden" }
  }
}

variable "password" {
  type      = string
  ephemeral = true
}

resource "redoubt_user" "main" {
  user_name     = "golden"
  access_string = "on ~golden:* +@all -@dangerous"
  tags          = { team = "golden" }

  authentication_mode {
    type                 = "password"
    passwords_wo         = [var.password]
    passwords_wo_version = 1
  }
}

resource "redoubt_user" "guest" {
  user_name     = "golden-guest"
  access_string = "on ~golden:* +@read"

  authentication_mode {
    type = "no-password-required"
  }
}

resource "redoubt_acl" "main" {
  name       = "golden"
  user_names = [redoubt_user.main.user_name, redoubt_user.guest.user_name]
  tags       = { team = "golden" }
}

resource "redoubt_acl" "named" {
  name_prefix = "golden-"
}

resource "redoubt_parameter_group" "main" {
  name        = "golden"
  family      = "redoubt_redis7"
  description = "Idle clients go after five minutes"
  tags        = { team = "golden" }

  parameter {
    name  = "timeout"
    value = "300"
  }
}

resource "redoubt_cluster" "main" {
  name                     = "golden"
  description              = "Of a release"
  engine_version           = "devel"
  node_memory              = "64MiB"
  num_shards               = 1
  cluster_mode             = "disabled"
  num_replicas_per_shard   = 0
  acl_name                 = redoubt_acl.main.name
  parameter_group_name     = redoubt_parameter_group.main.name
  availability_zones       = ["b", "c"]
  engine                   = "redis"
  snapshot_retention_limit = 3
  snapshot_window          = "02:00-03:00"
  maintenance_window       = "sun:23:00-mon:01:30"
  tls_enabled              = true
  prevent_data_loss        = false
  tags                     = { team = "golden" }

  auto_minor_version_upgrade = false
  data_tiering               = false
  encrypt_snapshots          = false
  upgrade_policy             = "pinned"

  mirror_store     = "none"
  mirror_retention = "7d"
  standby          = false

  timeouts {
    create = "1m"
    update = "1m"
    delete = "1m"
  }
}

variable "etcd_url" {
  type = string
}

resource "redoubt_etcd_cluster" "spare" {
  name       = "golden"
  endpoints  = [var.etcd_url]
  depends_on = [redoubt_cluster.main]
}

variable "source_url" {
  type = string
}

resource "redoubt_cluster_import" "main" {
  cluster_name     = redoubt_cluster.main.name
  sources          = [var.source_url]
  skip_unsupported = true
  switch           = true
  writers_stopped  = true

  skip_unsupported_indexes = true

  timeouts {
    create = "1m"
    update = "1m"
  }
}

resource "redoubt_snapshot" "main" {
  name         = "golden"
  cluster_name = redoubt_cluster_import.main.cluster_name
  tags         = { keep = "yes" }
  depends_on   = [terraform_data.client]

  timeouts {
    create = "1m"
    delete = "1m"
  }
}

ephemeral "redoubt_connection" "main" {
  cluster_name = redoubt_cluster.main.id
  user_name    = redoubt_user.main.user_name
  password     = var.password
}

resource "terraform_data" "client" {
  triggers_replace = redoubt_cluster_import.main.id

  provisioner "local-exec" {
    command = "printf %s \"$CA\" >ca.pem && redis-cli -u \"$URI\" --cacert ca.pem set golden:first v"
    environment = {
      URI = ephemeral.redoubt_connection.main.uri
      CA  = ephemeral.redoubt_connection.main.ca_certificate
      AT  = "${ephemeral.redoubt_connection.main.address}:${ephemeral.redoubt_connection.main.port}, TLS ${ephemeral.redoubt_connection.main.tls_enabled}"
    }
  }
}

data "redoubt_user" "app" {
  user_name = "app"
}

data "redoubt_acl" "app" {
  name = "app"
}

data "redoubt_parameter_group" "small" {
  name = "small"
}

data "redoubt_cluster" "shop" {
  name = "shop"
}

data "redoubt_snapshot" "kept" {
  name = "kept"
}

output "all" {
  sensitive = true
  value = {
    resource = {
      redoubt_user            = redoubt_user.main
      redoubt_acl             = redoubt_acl.main
      redoubt_parameter_group = redoubt_parameter_group.main
      redoubt_cluster         = redoubt_cluster.main
      redoubt_cluster_import  = redoubt_cluster_import.main
      redoubt_etcd_cluster    = redoubt_etcd_cluster.spare
      redoubt_snapshot        = redoubt_snapshot.main
    }
    data = {
      redoubt_user            = data.redoubt_user.app
      redoubt_acl             = data.redoubt_acl.app
      redoubt_parameter_group = data.redoubt_parameter_group.small
      redoubt_cluster         = data.redoubt_cluster.shop
      redoubt_snapshot        = data.redoubt_snapshot.kept
    }
  }
}
