{{- /* Old and new pods serve side by side in an upgrade, so they must be one database. */ -}}
{{- $config := include "redoubt.config" . | fromYaml }}
{{- $data := printf "%s/%s with %s etcd" (trimSuffix "/" $config.store) $config.cluster (ternary "the chart's" "your" (empty .Values.etcd.endpoints)) }}
{{- with lookup "apps/v1" "Deployment" .Release.Namespace (include "redoubt.name" .) }}
{{- $was := dig "metadata" "annotations" "redoubt/data" $data . }}
{{- if and .status.readyReplicas (ne $was $data) }}
{{- fail (printf "this release serves %s, but %s is a different dataset: install another release, or first upgrade this one with only nodes=0 changed" $was $data) }}
{{- end }}
{{- end }}
# Nodes have no disk. Unlike a StatefulSet, a Deployment replaces those of a lost machine,
# and in an upgrade keeps an old node until the new one has loaded the data.
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "redoubt.metadata" (list . "" "node") | nindent 2 }}
  annotations:
    redoubt/data: {{ quote $data }}
spec:
  replicas: {{ .Values.nodes }}
  strategy:
    type: RollingUpdate
    rollingUpdate: {maxSurge: 1, maxUnavailable: 0}
  selector:
    matchLabels:
      {{- include "redoubt.selector" (list . "node") | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "redoubt.podLabels" (list . "node") | nindent 8 }}
      annotations:
        {{- include "redoubt.nodeAnnotations" . | nindent 8 }}
    spec:
      {{- include "redoubt.nodePod" . | nindent 6 }}
      terminationGracePeriodSeconds: {{ add .Values.drainSeconds 30 }}
      topologySpreadConstraints:
        {{- range $key := list .Values.zones.key "kubernetes.io/hostname" | uniq }}
        - topologyKey: {{ quote $key }}
          maxSkew: 1
          whenUnsatisfiable: {{ ternary "DoNotSchedule" "ScheduleAnyway" (and $.Values.zones.required (eq $key $.Values.zones.key)) }}
          # The node of a zone that is lost or drained goes to another.
          nodeTaintsPolicy: Honor
          matchLabelKeys: [pod-template-hash]
          labelSelector:
            matchLabels:
              {{- include "redoubt.selector" (list $ "node") | nindent 14 }}
        {{- end }}
      containers:
        - name: node
          {{- include "redoubt.nodeContainer" . | nindent 10 }}
          args:
            - node
            - --node-id=$(POD_NAME)
            # The brackets are for IPv6, and do no harm to IPv4.
            {{- if .Values.tls.secret }}
            - --listen=[$(POD_IP)]:0
            - --tls-port=6379
            {{- else }}
            - --listen=[$(POD_IP)]:6379
            {{- end }}
            - --primary-listen=0.0.0.0:6400
            - --reader-listen=0.0.0.0:6401
            - --metrics-listen=0.0.0.0:9121
          ports:
            - {name: node, containerPort: 6379}
            - {name: primary, containerPort: 6400}
            - {name: reader, containerPort: 6401}
            - {name: metrics, containerPort: 9121}
          # No liveness probe: when etcd or the bucket is lost, a node's memory is the last copy.
          readinessProbe:
            httpGet: {path: /healthz, port: metrics}
            periodSeconds: 2
            timeoutSeconds: 2
          # SIGTERM follows, on which a primary hands over.
          lifecycle:
            preStop:
              sleep: {seconds: {{ .Values.drainSeconds }}}
{{- if not .Values.serviceAccount.name }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "redoubt.metadata" (list . "" "node") | nindent 2 }}
  annotations: {{ toJson .Values.serviceAccount.annotations }}
{{- end }}
