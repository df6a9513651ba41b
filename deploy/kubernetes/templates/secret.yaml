{{- if not .Values.existingSecret -}}
{{- $name := include "underlay.name" . -}}
{{- $stored := (lookup "v1" "Secret" .Release.Namespace $name).data | default dict -}}
{{- if and (not $stored) (lookup "v1" "PersistentVolumeClaim" .Release.Namespace (print "data-" $name "-0")) -}}
{{- fail "the volumes exist, and a new secret would replace theirs; set existingSecret, or delete their claims" -}}
{{- end -}}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  {{- include "underlay.metadata" . | nindent 2 }}
  annotations:
    # The volumes and the backups outlive the release, and need the secret.
    helm.sh/resource-policy: keep
    # A forced sync deletes an immutable object and creates it again, unless the server applies it.
    argocd.argoproj.io/sync-options: ServerSideApply=true,Prune=false,Delete=false
# "helm template" cannot read the stored values, and generates new ones. They must not be applied.
immutable: true
data:
  {{- range list "secret" "admin-token" "metrics-token" }}
  {{ . }}: {{ get $stored . | default (randBytes 32 | sha256sum | b64enc) }}
  {{- end }}
{{- end }}
