{{- /* Only when shards are added: on other upgrades it would undo a rebalancing by memory or load. */ -}}
{{- $c := include "redoubt.clusterMode" . | fromJson }}
{{- if and $c.sharded $c.reshard .Values.nodes }}
{{- $running := include "redoubt.running" . | fromJson }}
{{- $adds := false }}
{{- range $c.numbers }}{{ if not (hasKey $running.deployments .) }}{{ $adds = true }}{{ end }}{{ end }}
{{- if and $running.visible $adds }}
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "redoubt.metadata" (list . "-reshard" "job") | nindent 2 }}
  annotations:
    helm.sh/hook: post-install,post-upgrade
    helm.sh/hook-delete-policy: before-hook-creation
spec:
  # The command is refused, and changes nothing, until the new shards have nodes.
  backoffLimit: 6
  ttlSecondsAfterFinished: 86400
  {{- include "redoubt.jobTemplate" (list . (list "reshard" "--shards" (len $c.numbers) "--yes")) | nindent 2 }}
{{- end }}
{{- end }}
