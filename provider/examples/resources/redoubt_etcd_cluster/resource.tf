resource "redoubt_etcd_cluster" "second" {
  name      = "second"
  endpoints = ["https://10.0.1.20:2379", "https://10.0.2.20:2379", "https://10.0.3.20:2379"]
}

resource "redoubt_cluster" "events" {
  name        = "events"
  node_memory = "4GiB"
  num_shards  = 4
  acl_name    = "open-access"

  # A shard is placed when it is created, so register the etcd cluster first.
  depends_on = [redoubt_etcd_cluster.second]
}
