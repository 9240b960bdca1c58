{{- $m := .Values.metrics }}
{{- if $m.serviceMonitor }}
{{- range ternary (list "metrics" "etcd") (list "metrics") (empty .Values.etcd.endpoints) }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  {{- include "redoubt.metadata" (list $ (printf "-%s" .) .) | nindent 2 }}
    {{- with $m.labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  # The job is named as the Service, with "redoubt" in it, which the alerts go by.
  selector:
    matchLabels:
      {{- include "redoubt.selector" (list $ .) | nindent 6 }}
  endpoints:
    - port: metrics
      interval: {{ $m.interval }}
      {{- if eq . "metrics" }}
      # For the metrics' own "cluster" and "node".
      honorLabels: true
      authorization:
        credentials: {name: {{ include "redoubt.metricsSecret" $ | quote }}, key: token}
      {{- end }}
{{- end }}
{{- end }}
{{- with $m.rules }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  {{- include "redoubt.metadata" (list $ "" "metrics") | nindent 2 }}
    {{- with $m.labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  groups:
    {{- required "metrics.rules has no groups: pass the file with --set-file, not --set" (fromYaml .).groups | toYaml | nindent 4 }}
{{- end }}
