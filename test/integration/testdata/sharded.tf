terraform {
  required_version = ">= 1.11"
  required_providers {
    redoubt = {
      source = "terraform.local/redoubtdb/redoubt"
    }
  }
}

variable "password" {
  type      = string
  ephemeral = true
}

variable "shards" {
  type = number
}

variable "second_etcd" {
  type    = string
  default = ""
}

resource "redoubt_etcd_cluster" "second" {
  count     = var.second_etcd == "" ? 0 : 1
  name      = "second"
  endpoints = [var.second_etcd]
}

resource "redoubt_user" "app" {
  user_name     = "app"
  access_string = "on ~* &* +@all"

  authentication_mode {
    type                 = "password"
    passwords_wo         = [var.password]
    passwords_wo_version = 1
  }
}

resource "redoubt_acl" "app" {
  name       = "app"
  user_names = [redoubt_user.app.id]
}

# Every argument is one of aws_memorydb_cluster.
resource "redoubt_cluster" "shop" {
  name                     = "shop"
  node_type                = "db.t4g.small"
  engine                   = "redis"
  engine_version           = "7.1"
  num_shards               = var.shards
  num_replicas_per_shard   = 1
  acl_name                 = redoubt_acl.app.id
  parameter_group_name     = "default.memorydb-redis7"
  tls_enabled              = true
  snapshot_retention_limit = 7

  depends_on = [redoubt_etcd_cluster.second]
}

output "cluster" {
  value = jsonencode({
    endpoint = redoubt_cluster.shop.cluster_endpoint[0]
    ca       = redoubt_cluster.shop.ca_certificate
    slots    = redoubt_cluster.shop.shards[*].slots
  })
}
