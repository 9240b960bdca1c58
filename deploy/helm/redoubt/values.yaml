# docs/operating/kubernetes.md is the manual. Required: image.repository, image.tag and store.url,
# and also tls.secret and encryption.secret unless you turn those features off.

image:
  # The repository to which you pushed the image built by `make dist`.
  repository: ""
  tag: ""
  pullPolicy: IfNotPresent
  # Names of image pull Secrets.
  pullSecrets: []

# The cluster's name in etcd and in the bucket. Default: the release name.
cluster: ""
# Number of nodes of each shard, including the primary.
nodes: 3
# Memory request and limit of each node, in Mi or Gi. The dataset may use 60% of it (config.maxmemory);
# the rest is for client buffers, garbage collection and snapshots. A snapshot needs 384 MiB of free memory.
memory: 2Gi
# CPU request. There is no CPU limit, because a throttled primary can lose its lease.
cpu: 500m
# Keep the primary in the zone of etcd's leader, which lowers write latency. Each move is a planned failover.
followEtcdLeader: true
# Additional `redoubt node` flags, by name, such as `maxmemory-policy: allkeys-lru`.
config: {}

# See docs/operating/kubernetes.md#cluster-mode.
clusterMode:
  # Serve the Redis Cluster protocol, with the Service RELEASE-redoubt-cluster as the cluster endpoint.
  enabled: false
  # Keep the primary and reader Services while applications move to cluster clients. Only with one shard.
  standalonePorts: false
  # Number of shards. They get the lowest numbers from 0 that are not in removedShards.
  shards: 1
  # Numbers of the shards that `redoubt reshard` has removed. A number is never reused, so keep it here for good.
  removedShards: []
  # After an install or upgrade that adds shards, spread the slots evenly with a Job.
  reshard: true
  # Advertise host names instead of pod IP addresses, for TLS clients. With NAMESPACE.pod.cluster.local, the pod
  # 10.0.1.17 is 10-0-1-17.NAMESPACE.pod.cluster.local. The certificate must name *.NAMESPACE.pod.cluster.local.
  podDomain: ""

store:
  # s3://bucket/prefix, gs://bucket/prefix or azblob://account/container/prefix
  url: ""
  region: ""
  # For S3-compatible services other than AWS.
  endpoint: ""
  pathStyle: false
  # A Secret with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, with GOOGLE_CREDENTIALS, or with AZURE_STORAGE_ACCOUNT
  # and AZURE_STORAGE_KEY. Default: the service account's IAM role or workload identity.
  credentialsSecret: ""
  # A Secret with ca.crt, the CA of the storage service's certificate.
  caSecret: ""

etcd:
  # URLs of an external etcd cluster. Default: the chart runs three members.
  endpoints: []
  # A Secret with ca.crt, tls.crt and tls.key. By default the chart creates one for its own members.
  tlsSecret: ""
  # The remaining settings apply only to the members that the chart runs.
  # Image tag for etcd, to upgrade it separately from the nodes. Default: image.tag.
  imageTag: ""
  storageClass: ""
  storage: 20Gi
  memory: 4Gi
  cpu: 500m
  # What a member with an empty volume does: bootstrap a "new" cluster, or join the "existing" one.
  clusterState: new
  # "auto" restarts members during an upgrade only if Helm can verify that etcd keeps its quorum, which `helm template`
  # cannot. "force" always restarts them: first check that all three are ready.
  rollout: auto
  # Allow connections only from this release's pods.
  networkPolicy: true
  # Other releases in this namespace whose pods may connect as clients, to use this etcd as an additional one.
  clientReleases: []
  # docs/operating/by-hand.md#configure-etcd explains these values. quota-backend-bytes defaults to four times the
  # sum of the shards' head limits, and at least 8 GiB in cluster mode, within the range from 2 GiB to half of `storage`.
  flags:
    snapshot-count: 1000
    snapshot-catchup-entries: 500
    max-wals: 2
    backend-batch-interval: 1s
    backend-batch-limit: 100000
    election-timeout: 500
    heartbeat-interval: 50

auth:
  # A Secret with the key "password". Default: the chart creates one.
  secret: ""

tls:
  # Clients must connect over TLS. If false, they send their password and data unencrypted.
  enabled: true
  # A Secret with tls.crt and tls.key. Required unless enabled is false.
  secret: ""
  # Require client certificates signed by the Secret's ca.crt.
  authClients: false

encryption:
  # Require a master key. If false, the data in etcd and in the bucket is unencrypted. A key cannot be removed later.
  enabled: true
  # A Secret with the master key under "key". For AWS KMS, set config.encryption-key instead.
  secret: ""

# See docs/operating/kubernetes.md#relays.
relay:
  # Run relays behind the Service RELEASE-redoubt-relay. Its connections survive the crash or restart of any node.
  enabled: false
  replicas: 2
  memory: 256Mi
  cpu: 250m
  # Connections per relay; 0 takes as many as the nodes admit. Raise memory with it.
  maxclients: 10000
  # Image tag for the relays, to upgrade the nodes without closing connections. Default: image.tag.
  imageTag: ""
  # With TLS: a Secret with the nodes' CA as ca.crt, and tls.crt and tls.key for the relay's Service. With tls.authClients,
  # that certificate must also be valid as a client's. Default: tls.secret.
  tlsSecret: ""
  # With TLS: a name in the nodes' certificate. Default: RELEASE-redoubt.NAMESPACE.svc.
  serverName: ""

# See docs/operating/kubernetes.md#a-second-region.
mirror:
  # The other region's store.url. If set, a mirror copies to it, and the nodes look there for a promotion.
  url: ""
  region: ""
  # For S3-compatible services other than AWS. store.caSecret also applies to this endpoint.
  endpoint: ""
  pathStyle: false
  # An AWS profile for that bucket. Supply its file with extraVolumes and extraEnv. Default: the store's credentials.
  profile: ""
  # The same for gs:// and azblob://: the path of a key file from extraVolumes.
  keyFile: ""
  # How far back the mirror can be restored.
  logRetention: 7d
  replicas: 1
  memory: 512Mi
  cpu: 100m

# Applies to the primary, reader, relay and cluster Services.
service:
  type: ClusterIP
  port: 6379
  annotations: {}

metrics:
  # A Secret with the key "token", the bearer token that Prometheus must send. Default: the chart creates one.
  secret: ""
  # Requires the Prometheus Operator.
  serviceMonitor: false
  interval: 15s
  # Creates a PrometheusRule: --set-file metrics.rules=deploy/monitoring/alerts.yml
  rules: ""
  # Labels for the ServiceMonitor and the PrometheusRule, to match your Prometheus's selectors.
  labels: {}

zones:
  key: topology.kubernetes.io/zone
  # If false, pods may share a zone or run on machines without a zone label. For evaluation only.
  required: true

# How long a terminating pod keeps serving, so that Services stop routing clients to it first.
# In cluster mode, a primary then fails over and redirects its clients for as long again.
drainSeconds: 5

serviceAccount:
  # An existing service account. Default: the chart creates one.
  name: ""
  annotations: {}

# Arguments of one redoubt command to run as a Job. See docs/operating/kubernetes.md#run-commands.
job: []

# These apply to all pods.
podAnnotations: {}
podLabels: {}
nodeSelector: {}
tolerations: []
priorityClassName: ""
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault

# These apply to the nodes, the mirror and the Job.
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
