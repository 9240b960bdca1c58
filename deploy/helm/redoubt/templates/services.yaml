{{- /* Every node's ports lead to the primary and to a replica, so a failover changes no Service. */ -}}
{{- range $port, $suffix := dict "primary" "" "reader" "-reader" }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "redoubt.metadata" (list $ $suffix $port) | nindent 2 }}
  annotations: {{ toJson $.Values.service.annotations }}
spec:
  type: {{ $.Values.service.type }}
  selector:
    {{- include "redoubt.selector" (list $ "node") | nindent 4 }}
  ports:
    - {name: tcp-redis, port: {{ $.Values.service.port }}, targetPort: {{ $port }}}
{{- end }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "redoubt.metadata" (list . "-metrics" "metrics") | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "redoubt.selector" (list . "node") | nindent 4 }}
  ports:
    - {name: metrics, port: 9121, targetPort: metrics}
