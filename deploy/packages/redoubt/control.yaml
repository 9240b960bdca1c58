# For redoubt-control; the keys are the flags of "redoubt control --help".
dir: /var/lib/redoubt-control
listen: 127.0.0.1:8443
metrics-listen: 127.0.0.1:9122

# To be filled in:
#etcd: [https://10.0.1.5:2379, https://10.0.2.5:2379, https://10.0.3.5:2379]
#store: s3://shop-redoubt/prod
#region: eu-central-1
