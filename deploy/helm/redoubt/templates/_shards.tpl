{{/*
Cluster mode. Each shard is a Deployment. Shard 0 is that of a standalone release, so that the mode changes in place.
A selector is immutable and must not overlap another, so every other shard is a component of its own.
*/}}

{{/*
The checked values of clusterMode, as JSON, with:
  mode     "standalone", "both" or "cluster": which clients are served
  numbers  the shards that run, and removed: those that do not, as strings
  sharded  whether there is or was a shard other than 0
The defaults are repeated because `helm upgrade --reuse-values` takes those of the chart that it replaces.
*/}}
{{- define "redoubt.clusterMode" -}}
{{- $c := dict "enabled" false "standalonePorts" false "shards" 1 "removedShards" list "reshard" true "podDomain" "" -}}
{{- range $key, $value := .Values.clusterMode }}{{ $_ := set $c $key $value }}{{ end -}}
{{- $removed := list -}}
{{- range $c.removedShards }}{{ $removed = append $removed (toString (int .)) }}{{ end -}}
{{- $numbers := list -}}
{{- range until (add $c.shards (len $removed) | int) -}}
  {{- if and (lt (len $numbers) (int $c.shards)) (not (has (toString .) $removed)) }}{{ $numbers = append $numbers (toString .) }}{{ end -}}
{{- end -}}
{{- $sharded := or (gt (len $numbers) 1) (not (empty $removed)) -}}
{{- if and (not $c.enabled) (or $sharded $c.podDomain) -}}
  {{- fail "clusterMode.shards, removedShards and podDomain need clusterMode.enabled=true" -}}
{{- else if and $sharded $c.standalonePorts -}}
  {{- fail "standalone clients cannot use a sharded cluster: move them to cluster clients, then set clusterMode.standalonePorts=false" -}}
{{- end -}}
{{- $mode := ternary (ternary "both" "cluster" $c.standalonePorts) "standalone" $c.enabled -}}
{{- dict "mode" $mode "numbers" $numbers "removed" $removed "sharded" $sharded "reshard" $c.reshard "podDomain" $c.podDomain | toJson -}}
{{- end -}}

{{/* These take a shard's number, as a string. */}}
{{- define "redoubt.shardComponent" -}}
{{- ternary "node" (print "shard-" .) (eq . "0") -}}
{{- end -}}

{{- define "redoubt.shardSuffix" -}}
{{- ternary "" (print "-shard-" .) (eq . "0") -}}
{{- end -}}

{{/* Selects the nodes in cluster mode, of all shards. */}}
{{- define "redoubt.clusterSelector" -}}
app.kubernetes.io/name: redoubt
app.kubernetes.io/instance: {{ quote .Release.Name }}
redoubt/cluster-mode: "true"
{{- end -}}

{{/*
What Kubernetes has of this release's shards, as JSON:
  visible      false without access to the cluster, as in `helm template`
  deployments  by shard number, each with name, ready, mode, data and removed
A release that has never been in cluster mode needs no permission to list Deployments.
*/}}
{{- define "redoubt.running" -}}
{{- $first := lookup "apps/v1" "Deployment" .Release.Namespace (include "redoubt.name" .) -}}
{{- $found := compact (list $first) -}}
{{- $all := dict -}}
{{- if or (.Values.clusterMode).enabled (dig "metadata" "annotations" "redoubt/mode" "" $first) (and .Release.IsUpgrade (not $first)) -}}
  {{- $all = lookup "apps/v1" "Deployment" .Release.Namespace "" -}}
  {{- $found = concat $found ($all.items | default list) -}}
{{- end -}}
{{- $deployments := dict -}}
{{- range $found -}}
  {{- $annotations := .metadata.annotations | default dict -}}
  {{- $shard := get $annotations "redoubt/shard" | default "0" -}}
  {{- if eq .metadata.name (print (include "redoubt.name" $) (include "redoubt.shardSuffix" $shard)) -}}
    {{- $_ := set $deployments $shard (dict
      "name" .metadata.name "ready" (dig "status" "readyReplicas" 0 .)
      "mode" (get $annotations "redoubt/mode" | default "standalone") "data" (get $annotations "redoubt/data")
      "removed" (hasKey $annotations "redoubt/removed")) -}}
  {{- end -}}
{{- end -}}
{{- dict "visible" (not (empty $all)) "deployments" $deployments | toJson -}}
{{- end -}}

{{/*
Takes (list $ SHARD). Is "true" if a node of the shard has exited because resharding has removed the shard, which is
final. The kubelet copies the end of a failed container's log into its status.
*/}}
{{- define "redoubt.shardWasRemoved" -}}
{{- $root := first . -}}
{{- $selector := include "redoubt.selector" (list $root (include "redoubt.shardComponent" (last .))) | fromYaml -}}
{{- $proof := printf "the shard was removed from the cluster: shard %s has no slots" (last .) -}}
{{- $seen := false -}}
{{- range (lookup "v1" "Pod" $root.Release.Namespace "").items -}}
  {{- $labels := .metadata.labels | default dict -}}
  {{- if deepEqual $selector (pick $labels "app.kubernetes.io/name" "app.kubernetes.io/instance" "app.kubernetes.io/component") -}}
    {{- range dig "status" "containerStatuses" list . -}}
      {{- if contains $proof (print (dig "state" "terminated" "message" "" .) (dig "lastState" "terminated" "message" "" .)) }}{{ $seen = true }}{{ end -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- if $seen }}true{{ end -}}
{{- end -}}

{{/*
Refuses values that would cut off running clients or stop a shard that may own slots. Takes (list $ DATA), and gives
the removed shards whose Deployments are to be scaled to zero, as a JSON list. The next upgrade deletes those.
*/}}
{{- define "redoubt.checkRunning" -}}
{{- $root := first . -}}
{{- $data := last . -}}
{{- $c := include "redoubt.clusterMode" $root | fromJson -}}
{{- $stopping := list -}}
{{- range $shard, $d := (include "redoubt.running" $root | fromJson).deployments -}}
  {{- /* Old and new pods serve side by side in an upgrade, so they must be one database. */ -}}
  {{- if and $d.ready $d.data (ne $d.data $data) -}}
    {{- fail (printf "this release serves %s, but %s is a different dataset: install another release, or first upgrade this one with only nodes=0 changed" $d.data $data) -}}
  {{- else if and $d.ready (eq $d.mode "standalone") (eq $c.mode "cluster") -}}
    {{- fail "this release serves standalone clients, whose Services would be deleted: first upgrade with clusterMode.enabled=true and clusterMode.standalonePorts=true, and move applications to cluster clients" -}}
  {{- else if or $d.removed (has $shard $c.numbers) -}}
  {{- else if not (include "redoubt.shardWasRemoved" (list $root $shard)) -}}
    {{- fail (printf "these values drop shard %s, which may still own slots: none of its nodes has reported its removal. First run `redoubt reshard --shards COUNT` as a Job, wait for the nodes of the shards that it names to exit, and list those shards in clusterMode.removedShards. If shard %s has never had slots, delete the Deployment %s and upgrade again" $shard $shard $d.name) -}}
  {{- else if not (has $shard $c.removed) -}}
    {{- fail (printf "shard %s was removed, and its number cannot be reused: add it to clusterMode.removedShards" $shard) -}}
  {{- else -}}
    {{- $stopping = append $stopping $shard -}}
  {{- end -}}
{{- end -}}
{{- toJson $stopping -}}
{{- end -}}
