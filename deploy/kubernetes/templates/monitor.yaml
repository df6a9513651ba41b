{{- if .Values.serviceMonitor.enabled -}}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "underlay.name" . }}
  {{- include "underlay.metadata" . | nindent 2 }}
    {{- with .Values.serviceMonitor.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  selector:
    matchLabels: {{- include "underlay.selector" . | nindent 6 }}
      app.kubernetes.io/component: peers
  endpoints:
    - port: api
      authorization:
        credentials: {name: {{ include "underlay.secret" . | quote }}, key: metrics-token}
      # The rules and the dashboard in deploy/monitoring need these labels.
      relabelings:
        - {targetLabel: job, replacement: underlay}
        - {targetLabel: cluster, replacement: {{ .Release.Namespace }}/{{ .Release.Name }}}
        - {targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
{{- end }}
