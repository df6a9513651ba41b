# One peer at a time keeps the majority, and a copy of every pin that has two.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "underlay.name" . }}
  {{- include "underlay.metadata" . | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "underlay.selector" . | nindent 6 }}
