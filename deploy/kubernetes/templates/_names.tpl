{{/* The start of all names. Kubernetes appends a hash of 11 characters, in a label of at most 63. */}}
{{- define "underlay.name" -}}
{{- $name := contains "underlay" .Release.Name | ternary .Release.Name (print .Release.Name "-underlay") -}}
{{- if not (regexMatch "^[a-z][a-z0-9-]{0,51}$" $name) -}}
{{- fail (print "the name " $name " must begin with a letter, and have no dot and at most 52 characters; choose another release name") -}}
{{- end -}}
{{- $name -}}
{{- end -}}

{{- define "underlay.secret" -}}
{{- .Values.existingSecret | default (include "underlay.name" .) -}}
{{- end -}}

{{- define "underlay.apiScheme" -}}
http{{ if or (.Values.settings.api).tls_cert (.Values.settings.api).tls_automatic }}s{{ end }}
{{- end -}}

{{- define "underlay.selector" -}}
app.kubernetes.io/name: underlay
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{/* The metadata that all objects share. The labels come last, so that an object can add its own. */}}
{{- define "underlay.metadata" -}}
namespace: {{ .Release.Namespace | quote }}
labels:
  {{- include "underlay.selector" . | nindent 2 }}
  app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end -}}
