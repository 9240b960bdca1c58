{{- if (.Values.mirror).url }}
{{- /* `helm upgrade --reuse-values` from an earlier chart has no defaults for these. */}}
{{- $m := mergeOverwrite (dict "logRetention" "7d" "memory" "512Mi" "cpu" "100m") .Values.mirror }}
{{- if and (eq (trimSuffix "/" $m.url) (trimSuffix "/" .Values.store.url)) (eq ($m.endpoint | default "") .Values.store.endpoint) }}
{{- fail "mirror.url must be the other region's store, not store.url" }}
{{- end }}
# A mirror keeps no state, and several may run at once.
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "redoubt.metadata" (list . "-mirror" "mirror") | nindent 2 }}
spec:
  replicas: {{ dig "replicas" 1 .Values.mirror }}
  selector:
    matchLabels:
      {{- include "redoubt.selector" (list . "mirror") | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "redoubt.podLabels" (list . "mirror") | nindent 8 }}
      annotations:
        {{- include "redoubt.nodeAnnotations" . | nindent 8 }}
    spec:
      {{- include "redoubt.nodePod" . | nindent 6 }}
      containers:
        - name: mirror
          {{- include "redoubt.nodeContainer" (dict "Release" .Release "Values" (merge (pick $m "memory" "cpu") .Values)) | nindent 10 }}
          args:
            - mirror
            - {{ printf "--to=%s" $m.url | quote }}
            {{- range include "redoubt.mirrorOptions" . | fromJsonArray }}
            - {{ printf "--to-%s" . | quote }}
            {{- end }}
            - {{ printf "--log-retention=%s" $m.logRetention | quote }}
            - --metrics-listen=0.0.0.0:9121
            - --metrics-token-file=/etc/redoubt/metrics/token
          ports:
            - {name: metrics, containerPort: 9121}
          readinessProbe:
            httpGet: {path: /healthz, port: metrics}
---
# The nodes' ServiceMonitor selects it too.
apiVersion: v1
kind: Service
metadata:
  {{- include "redoubt.metadata" (list . "-mirror-metrics" "metrics") | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "redoubt.selector" (list . "mirror") | nindent 4 }}
  ports:
    - {name: metrics, port: 9121, targetPort: metrics}
{{- end }}
