ephemeral "redoubt_connection" "shop" {
  cluster_name = redoubt_cluster.shop.id
  user_name    = redoubt_user.shop.user_name
  password     = var.shop_password
}

# You can pass the URI directly to a write-only argument, such as aws_ssm_parameter's value_wo.
# This example writes a key when the cluster is created.
resource "terraform_data" "first_key" {
  triggers_replace = redoubt_cluster.shop.id

  provisioner "local-exec" {
    command = "printf %s \"$CA\" >shop-ca.pem && redis-cli -u \"$URI\" --cacert shop-ca.pem set shop:opened \"$(date)\""
    environment = {
      URI = ephemeral.redoubt_connection.shop.uri
      CA  = ephemeral.redoubt_connection.shop.ca_certificate
    }
  }
}
