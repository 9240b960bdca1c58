# For redoubt-mirror; the keys are the flags of "redoubt mirror --help". A control plane runs its clusters' mirrors itself.
metrics-listen: 127.0.0.1:9124

# To be filled in, as in node.yaml:
#cluster: shop
#etcd: [https://10.0.1.5:2379, https://10.0.2.5:2379, https://10.0.3.5:2379]
#store: s3://shop-redoubt/prod
#region: eu-central-1

# The other region. In a pair, also set it as peer-store in node.yaml.
#to: s3://shop-west/prod
#to-region: eu-west-1
