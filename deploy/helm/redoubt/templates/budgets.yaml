{{- range ternary (list "node" "etcd") (list "node") (empty .Values.etcd.endpoints) }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "redoubt.metadata" (list $ (printf "-%s" .) .) | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "redoubt.selector" (list $ .) | nindent 6 }}
{{- end }}
