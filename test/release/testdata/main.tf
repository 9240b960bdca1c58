terraform {
  required_providers {
    redoubt = {
      source = "terraform.local/redoubtdb/redoubt"
    }
  }
}

resource "redoubt_user" "app" {
  user_name     = "app"
  access_string = "on ~* &* +@all"

  authentication_mode {
    type                 = "password"
    passwords_wo         = ["password-of-the-test"]
    passwords_wo_version = 1
  }
}

resource "redoubt_acl" "orders" {
  name       = "orders"
  user_names = [redoubt_user.app.user_name]
}

resource "redoubt_cluster" "orders" {
  name        = "orders"
  node_memory = "512MiB"
  num_shards  = 2
  acl_name    = redoubt_acl.orders.name
}

resource "redoubt_snapshot" "first" {
  name         = "first"
  cluster_name = redoubt_cluster.orders.name
}

# A plan is not empty if one of these changes.
output "endpoint" {
  value = redoubt_cluster.orders.cluster_endpoint
}

output "ca_certificate" {
  value = redoubt_cluster.orders.ca_certificate
}
