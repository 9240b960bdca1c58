terraform {
  required_providers {
    redoubt = {
      source = "terraform.local/redoubtdb/redoubt"
    }
  }
}

variable "shards" {
  type    = number
  default = 2
}

resource "redoubt_snapshot" "moving" {
  name         = "moving"
  cluster_name = "shop"
}

resource "redoubt_cluster" "copy" {
  name                   = "copy"
  node_type              = "db.t4g.small"
  num_shards             = var.shards
  num_replicas_per_shard = 0
  acl_name               = "app"
  snapshot_name          = redoubt_snapshot.moving.name
}

data "redoubt_cluster" "copy" {
  name = redoubt_cluster.copy.id
}

output "cluster" {
  value = jsonencode({
    endpoint = data.redoubt_cluster.copy.cluster_endpoint[0]
    ca       = data.redoubt_cluster.copy.ca_certificate
    slots    = data.redoubt_cluster.copy.shards[*].slots
  })
}
