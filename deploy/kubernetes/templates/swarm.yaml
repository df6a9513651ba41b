{{- /* Other nodes dial a peer by its ID, so the peers cannot share a balancer. */ -}}
{{- if .Values.swarm.enabled }}
{{- range until (int .Values.peers) }}
{{- $pod := print (include "underlay.name" $) "-" . }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $pod }}-swarm
  {{- include "underlay.metadata" $ | nindent 2 }}
  annotations: {{- toYaml $.Values.swarm.annotations | nindent 4 }}
spec:
  type: LoadBalancer
  # The node limits the connections of each remote address, so it must see the real ones.
  externalTrafficPolicy: Local
  selector:
    statefulset.kubernetes.io/pod-name: {{ $pod }}
  # Many clouds refuse TCP and UDP on one balancer.
  ports:
    - {name: swarm, port: 4001, targetPort: swarm}
{{- end }}
{{- end }}
