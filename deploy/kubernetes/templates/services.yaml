{{- $name := include "underlay.name" . -}}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-gateway
  {{- include "underlay.metadata" . | nindent 2 }}
  {{- with (.Values.service).annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  selector: {{- include "underlay.selector" . | nindent 4 }}
  ports:
    - {name: gateway, port: 8080, targetPort: gateway}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-api
  {{- include "underlay.metadata" . | nindent 2 }}
spec:
  {{- if (.Values.service).uniqueSelectors }}
  # Only this service shares ports with the others. A third label would not match the pods of 0.6.
  selector:
    app.kubernetes.io/instance: {{ .Release.Name | quote }}
  {{- else }}
  selector: {{- include "underlay.selector" . | nindent 4 }}
  {{- end }}
  ports:
    - {name: api, port: 9095, targetPort: api}
    - {name: rest, port: 9094, targetPort: rest}
    - {name: pinning, port: 9097, targetPort: pinning}
    - {name: s3, port: 9098, targetPort: s3}
    # Without an ingress, printed links have the host of the API.
    - {name: gateway, port: 8080, targetPort: gateway}
    # The port of kubo's clients. It is the last one, because some manifests refer to ports by their position.
    - {name: rpc, port: 5001, targetPort: api}
---
# The peers and Prometheus find all pods here, ready or not.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-peers
  {{- include "underlay.metadata" . | nindent 2 }}
    app.kubernetes.io/component: peers
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "underlay.selector" . | nindent 4 }}
  ports:
    - {name: cluster, port: 9096, targetPort: cluster}
    - {name: api, port: 9095, targetPort: api}
