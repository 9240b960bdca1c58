# For every redoubt-node@ID of this machine; the keys are the flags of "redoubt node --help".
# One node's own settings go into node-ID.env beside this file, such as REDOUBT_AZ=eu-central-1a.
metrics-listen: 127.0.0.1:9121

# To be filled in:
#cluster: shop
#etcd: [https://10.0.1.5:2379, https://10.0.2.5:2379, https://10.0.3.5:2379]
#store: s3://shop-redoubt/prod
#region: eu-central-1
