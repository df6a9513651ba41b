{{/* Refuses the values that pass the schema, but would be ignored or break the pods. */}}
{{- define "underlay.checkValues" -}}
{{- with .Values -}}
  {{- if and (kindIs "bool" .enabled) (not .enabled) -}}
    {{- fail (print "enabled=false needs a parent chart whose dependency has \"condition: " $.Chart.Name ".enabled\"") -}}
  {{- end -}}
  {{- if hasKey (.podAnnotations | default dict) "underlay/settings" -}}
    {{- fail "podAnnotations cannot set underlay/settings: use settings" -}}
  {{- end -}}
  {{- $alone := eq (int .peers) 1 -}}
  {{- if and (lt (int .peers) 3) (not (and $alone (dig "mirror" "source" "" .settings))) -}}
    {{- fail "peers must be at least 3, or 1 with settings.mirror.source" -}}
  {{- end -}}
  {{- if and $alone (lookup "v1" "PersistentVolumeClaim" $.Release.Namespace (print "data-" (include "underlay.name" $) "-1")) -}}
    {{- fail "peers cannot become 1: the volume of a second peer exists, and one peer would have no majority" -}}
  {{- end -}}
  {{- if and (gt (int .copies) (int .peers)) (not $alone) -}}
    {{- fail "copies must not exceed peers" -}}
  {{- end -}}
  {{- if and (or .backup.endpoint .backup.existingSecret) (not .backup.to) -}}
    {{- fail "backup.endpoint and backup.existingSecret need backup.to" -}}
  {{- end -}}
  {{- if and (or (.cold).max (.cold).endpoint (.cold).existingSecret) (not (.cold).place) -}}
    {{- fail "cold.max, cold.endpoint and cold.existingSecret need cold.place" -}}
  {{- end -}}
  {{- if and .ingress.enabled (first .ingress.hosts | default "*" | contains "*") -}}
    {{- fail "ingress.hosts must begin with the gateway's host name, without a wildcard" -}}
  {{- end -}}
  {{- if and .serviceMonitor.enabled (eq (include "underlay.apiScheme" $) "https") -}}
    {{- fail "serviceMonitor scrapes plain HTTP; write your own for an API with TLS" -}}
  {{- end -}}
  {{- if and .swarm.enabled .swarm.domain (dig "ipfs" "Addresses" "AppendAnnounce" "" .settings) -}}
    {{- fail "settings.ipfs.Addresses.AppendAnnounce cannot be set together with swarm.domain" -}}
  {{- end -}}
  {{- range keys .settings -}}
    {{- if contains "." . -}}
      {{- fail (print "settings: write " . " nested, with one key on each level") -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- $fixed := include "underlay.fixedSettings" . | fromYaml | include "underlay.paths" | splitList " " -}}
{{- $refused := include "underlay.refusedSettings" . | fromYaml -}}
{{- range include "underlay.paths" .Values.settings | splitList " " | compact -}}
  {{- if or (hasKey $refused .) (has . $fixed) -}}
    {{- fail (print "settings." . " cannot be set: " (get $refused . | default "the chart sets it")) -}}
  {{- end -}}
{{- end -}}
{{- end -}}

{{/* The settings that the chart refuses for a reason of their own. */}}
{{- define "underlay.refusedSettings" -}}
name: a peer has the name of its pod
data_dir: the chart mounts the volume
api.admin_token: use existingSecret
api.tls_client_ca: the pod's probe has no client certificate
backup.to: use the value backup.to
backup.s3_endpoint: use backup.endpoint
backup.s3_key: use backup.existingSecret
backup.s3_secret: use backup.existingSecret
cluster.announce: all peers would have the same address
cluster.edge: no peer would hold pins
cluster.replication_max: use copies
cluster.replication_min: use copies
cluster.secret: use existingSecret
cluster.slot: all peers would have the same slot
cluster.tags: a peer's tags are its zone and its node
storage.cold: use the value cold.place
storage.cold_max: use cold.max
storage.s3_endpoint: use cold.endpoint
storage.s3_key: use cold.existingSecret
storage.s3_secret: use cold.existingSecret
{{- end -}}

{{/* Lists the full names of nested settings, separated by spaces. */}}
{{- define "underlay.paths" -}}
{{- range $section, $value := . -}}
  {{- if kindIs "map" $value -}}
    {{- range keys $value }} {{ $section }}.{{ . }}{{ end -}}
  {{- else }} {{ $section }}{{ end -}}
{{- end -}}
{{- end -}}
