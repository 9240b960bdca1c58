{{/*
Is "true" if restarting etcd's members could lose the quorum.

A StatefulSet replaces member 2 first and waits for it, but ignores the disruption budget and the state of members 0
and 1. OrderedReady would check them, but can neither bootstrap nor restart a cluster, and the field is immutable.
So the chart checks them. With no member ready there is no quorum to lose, and the upgrade may be the fix.
Without access to the cluster, as in `helm template`, a lookup is empty and their state is unknown.
*/}}
{{- define "redoubt.etcdHeld" -}}
{{- if ne (toString .Values.etcd.rollout) "force" -}}
{{- $ready := list -}}
{{- range $i := until 3 -}}
{{- $pod := lookup "v1" "Pod" $.Release.Namespace (printf "%s-etcd-%d" (include "redoubt.name" $) $i) -}}
{{- range dig "status" "conditions" list $pod -}}
{{- if and (eq .type "Ready") (eq .status "True") (not $pod.metadata.deletionTimestamp) -}}
{{- $ready = append $ready $i -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- if $ready -}}
{{- if not (and (has 0 $ready) (has 1 $ready)) }}true{{ end -}}
{{- else if not (lookup "apps/v1" "StatefulSet" .Release.Namespace "") -}}
true
{{- end -}}
{{- end -}}
{{- end -}}
