# For redoubt-agent; the keys are the flags of "redoubt agent --help".
dir: /var/lib/redoubt
# Has every version that was installed, so that nodes of the last one can start after an upgrade.
engines: /usr/lib/redoubt/engines
metrics-listen: 127.0.0.1:9121

# To be filled in:
#az: eu-central-1a
#address: 10.0.1.17
#memory: 16GiB
#etcd: [https://10.0.1.5:2379, https://10.0.2.5:2379, https://10.0.3.5:2379]
#store: s3://shop-redoubt/prod
#region: eu-central-1
