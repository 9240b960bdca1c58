{{- /* Every node's ports lead to the primary and to a replica, so a failover changes no Service. */ -}}
{{- $c := include "redoubt.clusterMode" . | fromJson }}
{{- $services := dict "primary" "" "reader" "-reader" "cluster" "-cluster" }}
{{- if eq $c.mode "standalone" }}{{ $services = omit $services "cluster" }}{{ end }}
{{- if eq $c.mode "cluster" }}{{ $services = pick $services "cluster" }}{{ end }}
{{- range $port, $suffix := $services }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "redoubt.metadata" (list $ $suffix $port) | nindent 2 }}
  annotations: {{ toJson $.Values.service.annotations }}
spec:
  type: {{ $.Values.service.type }}
  selector:
    {{- ternary (include "redoubt.clusterSelector" $) (include "redoubt.selector" (list $ "node")) (eq $port "cluster") | nindent 4 }}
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
    {{- ternary (include "redoubt.clusterSelector" .) (include "redoubt.selector" (list . "node")) $c.sharded | nindent 4 }}
  ports:
    - {name: metrics, port: 9121, targetPort: metrics}
