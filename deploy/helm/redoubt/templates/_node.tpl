{{/* What the nodes and the Job share: the configuration file, and all that it refers to. */}}

{{- define "redoubt.config" -}}
{{- $v := .Values -}}
{{- $c := dict
  "cluster" ($v.cluster | default .Release.Name)
  "etcd" (join "," $v.etcd.endpoints | default (include "redoubt.etcdURLs" .))
  "store" (required "set store.url to s3://bucket/prefix" $v.store.url)
  "store-path-style" $v.store.pathStyle
  "maxmemory" (printf "%smb" (include "redoubt.share" (list $v.memory 60)))
  "metrics-token-file" "/etc/redoubt/metrics/token"
  "log-level" "info"
  "log-format" "json" -}}
{{- with $v.store.region }}{{ $_ := set $c "region" . }}{{ end -}}
{{- with $v.store.endpoint }}{{ $_ := set $c "store-endpoint" . }}{{ end -}}
{{- if $v.store.caSecret }}{{ $_ := set $c "store-ca" "/etc/redoubt/store/ca.crt" }}{{ end -}}
{{- if $v.encryption.secret }}{{ $_ := set $c "encryption-key" "file:/etc/redoubt/encryption/key" }}{{ end -}}
{{- if include "redoubt.etcdSecret" . -}}
  {{- if contains "http://" $c.etcd }}{{ fail "etcd.tlsSecret needs https:// in etcd.endpoints" }}{{ end -}}
  {{- $_ := set $c "etcd-ca" "/etc/redoubt/etcd/ca.crt" -}}
  {{- $_ := set $c "etcd-cert" "/etc/redoubt/etcd/tls.crt" -}}
  {{- $_ := set $c "etcd-key" "/etc/redoubt/etcd/tls.key" -}}
{{- end -}}
{{- if $v.tls.secret -}}
  {{- $_ := set $c "tls-cert-file" "/etc/redoubt/tls/tls.crt" -}}
  {{- $_ := set $c "tls-key-file" "/etc/redoubt/tls/tls.key" -}}
  {{- $_ := set $c "tls-auth-clients" (ternary "yes" "no" $v.tls.authClients) -}}
  {{- if $v.tls.authClients }}{{ $_ := set $c "tls-ca-cert-file" "/etc/redoubt/tls/ca.crt" }}{{ end -}}
{{- else if $v.tls.authClients -}}
  {{- fail "tls.authClients needs tls.secret" -}}
{{- end -}}
{{- $instead := dict "cluster" "cluster" "etcd" "etcd.endpoints" "store" "store.url" "requirepass" "auth.secret" "tls-port" "tls.secret" "follow-etcd-leader" "followEtcdLeader" -}}
{{- $managed := list "shard" "node-id" "listen" "announce" "announce-tls" "primary-listen" "reader-listen" "metrics-listen" -}}
{{- if ($v.clusterMode).enabled -}}
  {{- $_ := set $instead "cluster-announce-domain" "clusterMode.podDomain" -}}
  {{- $_ := set $instead "cluster-announce-hostname" "clusterMode.podDomain" -}}
  {{- $_ := set $instead "cluster-shutdown-delay" "drainSeconds" -}}
  {{- $managed = concat $managed (list "cluster-enabled" "cluster-listen" "cluster-tls-listen" "cluster-endpoint-listen" "cluster-announce-ip") -}}
{{- end -}}
{{- range $key, $value := $v.config -}}
  {{- if hasKey $instead $key -}}
    {{- fail (printf "config.%s is managed by the chart: set %s instead" $key (get $instead $key)) -}}
  {{- else if has $key $managed -}}
    {{- fail (printf "config.%s is managed by the chart: remove it" $key) -}}
  {{- end -}}
  {{- $_ := set $c $key $value -}}
{{- end -}}
{{- include "redoubt.checkProtection" (list . $c) -}}
{{- toYaml $c -}}
{{- end -}}

{{/*
Refuses values that neither configure nor turn off TLS and the master key. Takes (list $ CONFIG).
The two switches change no object, so an existing release keeps its mode and its pods.
Their default is repeated because `helm upgrade --reuse-values` takes the defaults of the chart that it replaces.
*/}}
{{- define "redoubt.checkProtection" -}}
{{- $v := (first .).Values -}}
{{- $hasKey := get (last .) "encryption-key" -}}
{{- range $v.extraEnv -}}
  {{- if and (eq (toString .name) "REDOUBT_ENCRYPTION_KEY") (or .value .valueFrom) }}{{ $hasKey = true }}{{ end -}}
{{- end -}}
{{- $wantsTLS := dig "enabled" true $v.tls -}}
{{- $wantsKey := dig "enabled" true $v.encryption -}}
{{- $problems := list -}}
{{- if and $wantsTLS (not $v.tls.secret) -}}
  {{- $problems = append $problems "TLS is not configured: set tls.secret, or set tls.enabled=false to let clients send their password and data unencrypted. On a release that runs without TLS, tls.enabled=false changes nothing, and tls.secret locks out clients without TLS." -}}
{{- else if and (not $wantsTLS) $v.tls.secret -}}
  {{- $problems = append $problems "tls.secret is set, but tls.enabled is false: remove one of them." -}}
{{- end -}}
{{- if and $wantsKey (not $hasKey) -}}
  {{- $problems = append $problems "There is no master key: set encryption.secret or config.encryption-key, or set encryption.enabled=false to store the data unencrypted in etcd and the bucket. On a release that runs without a key, encryption.enabled=false changes nothing, and adding a key cannot be undone." -}}
{{- else if and (not $wantsKey) $hasKey -}}
  {{- $problems = append $problems "A master key is set, but encryption.enabled is false: set it to true. Remove the key instead only if no node has run with it." -}}
{{- end -}}
{{- if $problems }}{{ fail (join "\n" $problems) }}{{ end -}}
{{- end -}}

{{/* The Secrets that are mounted, by their folder in /etc/redoubt. */}}
{{- define "redoubt.mountedSecrets" -}}
{{- range $folder, $secret := dict "etcd" (include "redoubt.etcdSecret" .) "metrics" (include "redoubt.metricsSecret" .) "store" .Values.store.caSecret "tls" .Values.tls.secret "encryption" .Values.encryption.secret }}
{{- if $secret }}
{{ $folder }}: {{ quote $secret }}
{{- end }}
{{- end }}
{{- end -}}

{{- define "redoubt.nodePod" -}}
{{ include "redoubt.pod" . }}
serviceAccountName: {{ .Values.serviceAccount.name | default (include "redoubt.name" .) | quote }}
volumes:
  - {name: tmp, emptyDir: {}}
  - name: config
    downwardAPI:
      items:
        - {path: node.yaml, fieldRef: {fieldPath: "metadata.annotations['redoubt/config']"}}
  {{- range $folder, $secret := include "redoubt.mountedSecrets" . | fromYaml }}
  - {name: {{ $folder }}, secret: {secretName: {{ quote $secret }}}}
  {{- end }}
  {{- range .Values.extraVolumes }}
  - {{ toJson . }}
  {{- end }}
{{- end -}}

{{/*
The configuration is part of the pod and no ConfigMap: while a mistake in it holds up an upgrade,
the old pods keep theirs, and can start again.
*/}}
{{- define "redoubt.nodeAnnotations" -}}
{{- merge (dict "redoubt/config" (include "redoubt.config" .)) .Values.podAnnotations | toYaml -}}
{{- end -}}

{{- define "redoubt.nodeContainer" -}}
{{ include "redoubt.container" (list . .Values) }}
volumeMounts:
  - {name: tmp, mountPath: /tmp}
  - {name: config, mountPath: /etc/redoubt/config, readOnly: true}
  {{- range $folder, $_ := include "redoubt.mountedSecrets" . | fromYaml }}
  - {name: {{ $folder }}, mountPath: /etc/redoubt/{{ $folder }}, readOnly: true}
  {{- end }}
  {{- range .Values.extraVolumeMounts }}
  - {{ toJson . }}
  {{- end }}
{{- with .Values.store.credentialsSecret }}
envFrom:
  - secretRef: {name: {{ quote . }}}
{{- end }}
env:
  - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
  - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
  - {name: REDOUBT_AZ, valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}}
  - {name: REDOUBT_CONFIG, value: /etc/redoubt/config/node.yaml}
  - {name: GOMEMLIMIT, value: {{ include "redoubt.share" (list .Values.memory 90) }}MiB}
  {{- /* Not in the configuration file, where an older image would reject it. */}}
  {{- if .Values.followEtcdLeader }}
  - {name: REDOUBT_FOLLOW_ETCD_LEADER, value: "yes"}
  {{- end }}
  {{- if (.Values.clusterMode).enabled }}
  - {name: REDOUBT_CLUSTER_SHUTDOWN_DELAY, value: {{ .Values.drainSeconds }}s}
  {{- end }}
  {{- if (.Values.mirror).url }}
  - name: REDOUBT_PEER_STORE
    value: {{ printf "%s?%s" .Values.mirror.url (include "redoubt.mirrorOptions" . | fromJsonArray | join "&") | quote }}
  {{- end }}
  {{- /* The second is for `redoubt snapshot create --from-node`. */}}
  {{- range list "REDOUBT_REQUIREPASS" "REDISCLI_AUTH" }}
  - name: {{ . }}
    valueFrom:
      secretKeyRef: {name: {{ $.Values.auth.secret | default (printf "%s-auth" (include "redoubt.name" $)) | quote }}, key: password}
  {{- end }}
  {{- range .Values.extraEnv }}
  - {{ toJson . }}
  {{- end }}
{{- end -}}

{{/* How the other region's bucket is reached, as a JSON list of name=value. */}}
{{- define "redoubt.mirrorOptions" -}}
{{- $m := .Values.mirror -}}
{{- $options := list -}}
{{- range $name, $value := dict "region" $m.region "endpoint" $m.endpoint "path-style" $m.pathStyle "profile" $m.profile "key-file" $m.keyFile "ca" (and $m.endpoint .Values.store.caSecret "/etc/redoubt/store/ca.crt") -}}
  {{- if $value }}{{ $options = append $options (printf "%s=%v" $name $value) }}{{ end -}}
{{- end -}}
{{- toJson $options -}}
{{- end -}}

{{/* The pod of a Job. Takes (list $ ARGUMENTS). */}}
{{- define "redoubt.jobTemplate" -}}
{{- $args := last . -}}
{{- with first . -}}
template:
  metadata:
    labels:
      {{- include "redoubt.podLabels" (list . "job") | nindent 6 }}
    annotations:
      {{- include "redoubt.nodeAnnotations" . | nindent 6 }}
  spec:
    {{- include "redoubt.nodePod" . | nindent 4 }}
    restartPolicy: Never
    containers:
      - name: job
        {{- include "redoubt.nodeContainer" . | nindent 8 }}
        args:
          {{- range $args }}
          - {{ ternary . (toJson .) (kindIs "string" .) | quote }}
          {{- end }}
{{- end -}}
{{- end -}}
