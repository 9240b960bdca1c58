# Applies to every redoubt-node@ID on this machine. The keys are the flags of "redoubt node --help".
# Put per-node settings in node-ID.env in this directory, such as REDOUBT_AZ=eu-central-1a.
metrics-listen: 127.0.0.1:9121

# Set these for your deployment:
#cluster: shop
#etcd: [https://10.0.1.5:2379, https://10.0.2.5:2379, https://10.0.3.5:2379]
#store: s3://shop-redoubt/prod
#region: eu-central-1
