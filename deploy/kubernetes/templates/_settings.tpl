{{/* The settings file of all peers. */}}
{{- define "underlay.settings" -}}
{{- include "underlay.dropNulls" .Values.settings -}}
{{- include "underlay.checkValues" . -}}
{{- $defaults := include "underlay.defaultSettings" . | fromYaml -}}
{{- $fixed := include "underlay.fixedSettings" . | fromYaml -}}
{{- $all := mergeOverwrite $defaults (deepCopy .Values.settings) $fixed -}}
{{- /* S3 trusts only proxies that the user has named. The default for an ingress covers every pod. */ -}}
{{- $proxies := coalesce (.Values.settings.s3).trusted_proxies (.Values.settings.gateway).trusted_proxies "none" -}}
{{- $_ := set $all.s3 "trusted_proxies" $proxies -}}
{{- toYaml $all -}}
{{- end -}}

{{/* Deletes the nulls from nested maps, and the maps that this empties. Helm itself keeps them. */}}
{{- define "underlay.dropNulls" -}}
{{- range $key, $value := . -}}
  {{- if kindIs "invalid" $value -}}
    {{- $_ := unset $ $key -}}
  {{- else if and (kindIs "map" $value) $value -}}
    {{- include "underlay.dropNulls" $value -}}
    {{- if not $value }}{{ $_ := unset $ $key }}{{ end -}}
  {{- end -}}
{{- end -}}
{{- end -}}

{{/* The value "settings" may change these. */}}
{{- define "underlay.defaultSettings" -}}
# The services keep sending requests to a stopping pod for a few seconds.
drain_delay: 10s
shutdown_timeout: 30s
# A service adds no header.
api: {behind_balancer: true}
# buckets and trusted_headers repeat the program's defaults, because the image may be an older one.
s3:
  buckets: private
  public_url: {{ include "underlay.apiScheme" . }}://{{ include "underlay.name" . }}-api.{{ .Release.Namespace }}.svc:9098
{{- if .Values.ingress.enabled }}
gateway:
  public_url: http{{ if .Values.ingress.tlsSecret }}s{{ end }}://{{ first .Values.ingress.hosts }}
  trusted_proxies: [10.0.0.0/8, 172.16.0.0/12, 192.168.0.0/16, 100.64.0.0/10, 'fc00::/7']
  trusted_headers: [X-Forwarded-For, X-Forwarded-Proto]
{{- end }}
{{- end -}}

{{/* The other objects depend on these, or other values decide them. */}}
{{- define "underlay.fixedSettings" -}}
{{- /* A fixed number of copies on as many peers would refuse writes during each restart. */ -}}
{{- $onAll := or (eq (toString .Values.copies) "all") (ge (int .Values.copies) (int .Values.peers)) -}}
cloud: kubernetes
gateway: {listen: '0.0.0.0:8080'}
api:
  listen: '0.0.0.0:9095'
  rest_listen: '0.0.0.0:9094'
  admin_token_file: /etc/underlay/secrets/admin-token
  {{- if .Values.serviceMonitor.enabled }}
  metrics_token_file: /etc/underlay/secrets/metrics-token
  {{- end }}
psa: {listen: '0.0.0.0:9097'}
s3: {listen: '0.0.0.0:9098'}
cluster:
  listen: '[::]:9096'
  secret_file: /etc/underlay/secrets/secret
  peers: ['dns:{{ include "underlay.name" . }}-peers.{{ .Release.Namespace }}.svc:9096']
  bootstrap_expect: {{ min 3 .Values.peers }}
  replication_min: {{ $onAll | ternary -1 .Values.copies }}
  replication_max: {{ $onAll | ternary -1 .Values.copies }}
backup:
  to: {{ .Values.backup.to | quote }}
  s3_endpoint: {{ .Values.backup.endpoint | quote }}
{{- /* Without a place the pods get no such setting, because earlier releases refuse unknown ones. */}}
{{- with (.Values.cold).place }}
storage:
  cold: {{ quote . }}
  s3_endpoint: {{ $.Values.cold.endpoint | default "" | quote }}
  {{- with $.Values.cold.max }}
  cold_max: {{ quote . }}
  {{- end }}
{{- end }}
{{- end -}}
