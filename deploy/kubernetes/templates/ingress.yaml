{{- if .Values.ingress.enabled -}}
{{- $name := include "underlay.name" . -}}
{{- /* By default nginx refuses uploads above 1 MB, stores each body before its link is checked, and
logs queries, which have the secrets of links. */ -}}
{{- $defaults := dict
  "nginx.ingress.kubernetes.io/proxy-body-size" "0"
  "nginx.ingress.kubernetes.io/proxy-request-buffering" "off"
  "nginx.ingress.kubernetes.io/enable-access-log" "false" -}}
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: {{ $name }}
  {{- include "underlay.metadata" . | nindent 2 }}
  annotations: {{- merge (dict) (.Values.ingress.annotations | default (dict)) $defaults | toYaml | nindent 4 }}
spec:
  {{- with .Values.ingress.className }}
  ingressClassName: {{ quote . }}
  {{- end }}
  {{- with .Values.ingress.tlsSecret }}
  tls:
    - {secretName: {{ quote . }}, hosts: {{ toJson $.Values.ingress.hosts }}}
  {{- end }}
  rules:
    {{- range .Values.ingress.hosts }}
    - host: {{ quote . }}
      http:
        paths:
          - path: /
            pathType: Prefix
            backend:
              service: {name: {{ $name }}-gateway, port: {name: gateway}}
    {{- end }}
{{- end }}
