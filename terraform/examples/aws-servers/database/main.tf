# A separate configuration, because the API must exist before the provider can plan, and is reachable only in the VPC.

terraform {
  required_version = ">= 1.11"
  required_providers {
    redoubt = { source = "terraform.local/redoubtdb/redoubt" }
  }
}

# The token comes from REDOUBT_TOKEN.
provider "redoubt" {
  endpoint = "https://db.redoubt.internal:8443"
  ca_file  = "api-ca.pem"
}

variable "password" {
  description = "The application's password, 16 to 128 characters. It is never stored in the plan or the state."
  type        = string
  ephemeral   = true
}

resource "redoubt_user" "shop" {
  user_name     = "shop"
  access_string = "on ~* &* +@all -@dangerous"

  authentication_mode {
    type                 = "password"
    passwords_wo         = [var.password]
    passwords_wo_version = 1 # change this number whenever the password changes
  }
}

resource "redoubt_acl" "shop" {
  name       = "shop"
  user_names = [redoubt_user.shop.user_name]
}

resource "redoubt_cluster" "shop" {
  name                     = "shop"
  node_memory              = "2GiB"
  num_replicas_per_shard   = 1
  acl_name                 = redoubt_acl.shop.name
  snapshot_retention_limit = 7
  final_snapshot_name      = "shop-final"
}

output "url" {
  description = "The application's URL, without the password."
  value       = one([for e in redoubt_cluster.shop.cluster_endpoint : "rediss://${redoubt_user.shop.user_name}@${e.address}:${e.port}"])
}

output "ca_certificate" {
  description = "The CA with which the application verifies the cluster."
  value       = redoubt_cluster.shop.ca_certificate
}
