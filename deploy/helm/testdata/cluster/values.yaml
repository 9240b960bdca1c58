# The chart's values for the cluster of scripts/kube-cluster. Leases and timeouts keep their defaults.
image: {repository: images.invalid/redoubt, tag: current, pullPolicy: Never}
store: {endpoint: "http://10.0.0.1:7070", region: us-east-1, pathStyle: true, credentialsSecret: s3}
tls: {enabled: false}
encryption: {enabled: false}
memory: 512Mi
cpu: 200m
etcd: {storageClass: local, memory: 1Gi, cpu: 400m}
extraEnv: [{name: AWS_EC2_METADATA_DISABLED, value: "true"}]
