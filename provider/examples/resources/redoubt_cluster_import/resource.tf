variable "redis_password" {
  type      = string
  ephemeral = true
}

resource "redoubt_cluster" "new" {
  name        = "new"
  node_memory = "2GiB"
  acl_name    = "app"
}

resource "redoubt_cluster_import" "new" {
  cluster_name = redoubt_cluster.new.name
  sources      = ["redis://old.example.com:6379"]
  password_wo  = var.redis_password

  # Apply again with true when your applications are ready to switch over.
  switch = false
}
