# docs/KUBERNETES.md is the manual. Required: image.repository, image.tag and store.url.

image:
  # Where you have pushed the image of `make dist`.
  repository: ""
  tag: ""
  pullPolicy: IfNotPresent
  # Names of Secrets.
  pullSecrets: []

# The cluster's name in etcd and in the bucket. Default: the release's.
cluster: ""
# Nodes, the primary included.
nodes: 3
# Each node's request and limit, in Mi or Gi. The data may take 60 % of it (config.maxmemory);
# the rest is for clients, garbage and making snapshots.
memory: 2Gi
# A request. There is no limit: a throttled primary can lose its lease.
cpu: 500m
# Further flags of `redoubt node` by name, such as `maxmemory-policy: allkeys-lru`.
config: {}

store:
  # s3://bucket/prefix
  url: ""
  region: ""
  # For services other than AWS.
  endpoint: ""
  pathStyle: false
  # A Secret with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY. Default: the service account's role.
  credentialsSecret: ""
  # A Secret with ca.crt, which has signed the service's certificate.
  caSecret: ""

etcd:
  # URLs of an etcd that you run. Default: the chart runs three members.
  endpoints: []
  # A Secret with ca.crt, tls.crt and tls.key. For its own members the chart makes one by default.
  tlsSecret: ""
  # The rest is for the chart's members.
  # Their tag of image.repository, to upgrade them apart from the nodes. Default: image.tag.
  imageTag: ""
  storageClass: ""
  storage: 20Gi
  memory: 4Gi
  cpu: 500m
  # What a member with an empty volume does: found a "new" etcd, or join the "existing" one.
  clusterState: new
  # "auto" restarts members in an upgrade only if Helm sees that the quorum survives it, which `helm template` never
  # does. "force" always restarts them: first check that all three are ready.
  rollout: auto
  # Lets only this release's pods connect.
  networkPolicy: true
  # docs/OPERATIONS.md#etcd says why these.
  flags:
    snapshot-count: 1000
    snapshot-catchup-entries: 500
    max-wals: 2
    backend-batch-interval: 1s
    backend-batch-limit: 100000
    quota-backend-bytes: 2147483648
    election-timeout: 500
    heartbeat-interval: 50

auth:
  # A Secret with the key "password". Default: the chart makes one.
  secret: ""

tls:
  # A Secret with tls.crt and tls.key. With it, clients are served over TLS only.
  secret: ""
  # Clients must show a certificate that the Secret's ca.crt has signed.
  authClients: false

encryption:
  # A Secret with the log's master key under "key". For AWS KMS set config.encryption-key.
  secret: ""

# Both Services: the primary's and the readers'.
service:
  type: ClusterIP
  port: 6379
  annotations: {}

metrics:
  # A Secret with the key "token", which Prometheus has to show. Default: the chart makes one.
  secret: ""
  # Needs the Prometheus Operator.
  serviceMonitor: false
  interval: 15s
  # Makes a PrometheusRule: --set-file metrics.rules=deploy/monitoring/alerts.yml
  rules: ""
  # Of both, for your Prometheus's selectors.
  labels: {}

zones:
  key: topology.kubernetes.io/zone
  # false lets pods share a zone, and run on machines without one: for trials.
  required: true

# How long a pod that is told to go still serves, so that Services stop sending clients first.
drainSeconds: 5

serviceAccount:
  # One that exists. Default: the chart makes one.
  name: ""
  annotations: {}

# Arguments of one redoubt command to run as a Job: docs/KUBERNETES.md#commands.
job: []

# For all pods.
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

# For the nodes and the Job.
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
