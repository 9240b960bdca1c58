# The resources and arguments that are new in this release.

terraform {
  required_version = ">= 1.11"
  required_providers {
    redoubt = {
      source = "terraform.local/redoubtdb/redoubt"
    }
  }
}

# Where the control plane is comes from the environment.
provider "redoubt" {}

variable "etcd_url" {
  type = string
}

variable "shards" {
  type = number
}

resource "redoubt_etcd_cluster" "spare" {
  name      = "golden"
  endpoints = [var.etcd_url]
  draining  = false

  timeouts {
    delete = "1m"
  }
}

resource "redoubt_cluster" "main" {
  name                   = "golden"
  node_memory            = "64MiB"
  cluster_mode           = "enabled"
  num_shards             = var.shards
  num_replicas_per_shard = 0
  acl_name               = "open-access"
  tls_enabled            = false
  prevent_data_loss      = false
  depends_on             = [redoubt_etcd_cluster.spare]

  timeouts {
    create = "1m"
    update = "1m"
    delete = "1m"
  }
}

output "all" {
  sensitive = true
  value = {
    redoubt_etcd_cluster = redoubt_etcd_cluster.spare
    redoubt_cluster      = redoubt_cluster.main
  }
}
