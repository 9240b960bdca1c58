resource "redoubt_parameter_group" "shop" {
  name = "shop"

  parameter {
    name  = "follow-etcd-leader" # lowers write latency across zones
    value = "yes"
  }

  parameter {
    name  = "timeout"
    value = "300"
  }

  parameter {
    name  = "slowlog-log-slower-than"
    value = "5000"
  }
}
