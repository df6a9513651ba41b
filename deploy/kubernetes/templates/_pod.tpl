{{/* The pods' security context. OpenShift assigns the user and the groups, and refuses others. */}}
{{- define "underlay.podSecurityContext" -}}
{{- $context := dict "runAsNonRoot" true "fsGroupChangePolicy" "OnRootMismatch" "seccompProfile" (dict "type" "RuntimeDefault") -}}
{{- $fixedUser := true -}}
{{- if .Capabilities.APIVersions.Has "security.openshift.io/v1" -}}
  {{- /* Pods that were admitted with the fixed user keep it, because it owns their files. */ -}}
  {{- $set := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "underlay.name" .) -}}
  {{- $user := dig "spec" "template" "spec" "securityContext" "runAsUser" 0 $set -}}
  {{- $fixedUser = and (eq (int $user) 999) (dig "status" "replicas" 0 $set) -}}
{{- end -}}
{{- if $fixedUser -}}
  {{- $context = merge $context (dict "runAsUser" 999 "runAsGroup" 999 "fsGroup" 999) -}}
{{- end -}}
{{- range $key, $value := .Values.podSecurityContext -}}
  {{- $_ := set $context $key $value -}}
{{- end -}}
{{- include "underlay.dropNulls" $context -}}
{{- toYaml $context -}}
{{- end -}}

{{/* The fields of a pod that choose its node. */}}
{{- define "underlay.placement" -}}
{{- $spread := .Values.spread | default "preferred" -}}
{{- $peers := dict "matchLabels" (include "underlay.selector" . | fromYaml) -}}
{{- $sameNode := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" $peers -}}
topologySpreadConstraints:
  - topologyKey: topology.kubernetes.io/zone
    labelSelector: {{- toYaml $peers | nindent 6 }}
    maxSkew: 1
    {{- if eq $spread "zones" }}
    whenUnsatisfiable: DoNotSchedule
    # Otherwise one zone would satisfy the rule, while the others have no nodes.
    minDomains: 3
    {{- else }}
    whenUnsatisfiable: ScheduleAnyway
    {{- end }}
# A second spread constraint, for the nodes, would be ignored where they have no zones.
affinity:
  podAntiAffinity:
    {{- if eq $spread "preferred" }}
    preferredDuringSchedulingIgnoredDuringExecution:
      - weight: 100
        podAffinityTerm: {{- toYaml $sameNode | nindent 10 }}
    {{- else }}
    requiredDuringSchedulingIgnoredDuringExecution: {{- list $sameNode | toYaml | nindent 6 }}
    {{- end }}
{{- with .Values.nodeSelector }}
nodeSelector: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.tolerations }}
tolerations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end -}}
