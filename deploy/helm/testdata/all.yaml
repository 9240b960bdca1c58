# What the defaults leave off.
image: {pullSecrets: [registry]}
cluster: "0123"
nodes: 1
memory: 512Mi
cpu: 1
config: {maxmemory: 100000000, protected-mode: no}
store: {caSecret: certs, credentialsSecret: s3}
etcd: {endpoints: ["https://etcd.example:2379"], tlsSecret: certs}
auth: {secret: mine}
tls: {enabled: true, secret: certs, authClients: true}
encryption: {enabled: true, secret: mine}
relay: {enabled: true, replicas: 1, serverName: localhost}
mirror: {url: s3://west/prod, endpoint: "https://s3.example", region: west, pathStyle: true}
service: {type: LoadBalancer, port: 6380, annotations: {example.com/internal: "true"}}
metrics: {secret: mine, labels: {release: prometheus}}
zones: {key: kubernetes.io/hostname, required: false}
serviceAccount: {annotations: {example.com/role: shop}}
job: [snapshot, import, /import/dump.rdb, --databases, 16]
podAnnotations: {example.com/owner: shop}
podLabels: {team: shop}
nodeSelector: {kubernetes.io/os: linux}
tolerations: [{key: databases, operator: Exists}]
priorityClassName: databases
extraEnv: [{name: TZ, value: UTC}]
extraVolumes: [{name: import, secret: {secretName: dump}}]
extraVolumeMounts: [{name: import, mountPath: /import}]
