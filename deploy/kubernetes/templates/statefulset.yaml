{{- /* After "helm upgrade --reuse-values", all values that the old chart did not have are absent. */ -}}
{{- $name := include "underlay.name" . -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  {{- include "underlay.metadata" . | nindent 2 }}
spec:
  replicas: {{ .Values.peers }}
  serviceName: {{ $name }}-peers
  # The first peer does not become ready without the others.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "underlay.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "underlay.selector" . | nindent 8 }}
      annotations:
        {{- with .Values.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        # The settings are part of the pod, so a wrong one reaches only the first pod of an update.
        underlay/settings: |
          {{- include "underlay.settings" . | nindent 10 }}
    spec:
      serviceAccountName: {{ $name }}
      {{- with .Values.image.pullSecret }}
      imagePullSecrets: [{name: {{ quote . }}}]
      {{- end }}
      # The variables of the services would begin with UNDERLAY_, like settings.
      enableServiceLinks: false
      terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds | default 43200 | int }}
      securityContext: {{- include "underlay.podSecurityContext" . | nindent 8 }}
      {{- include "underlay.placement" . | nindent 6 }}
      containers:
        - name: peer
          image: {{ print .Values.image.repository ":" .Values.image.tag | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          env:
            - {name: UNDERLAY_CONFIG, value: /etc/underlay/settings/underlay.yaml}
            - {name: UNDERLAY_DATA_DIR, value: /var/lib/underlay}
            - name: UNDERLAY_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: POD_REVISION
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['controller-revision-hash']"}}
            - name: NODE
              valueFrom: {fieldRef: {fieldPath: spec.nodeName}}
            # Kubernetes 1.35 copies this label from the node. Without it, the zone is empty.
            - name: ZONE
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}
            - {name: UNDERLAY_CLUSTER_TAGS, value: 'zone=$(ZONE),node=$(NODE)'}
            {{- if and .Values.swarm.enabled .Values.swarm.domain }}
            - name: UNDERLAY_IPFS
              value: '{"Addresses": {"AppendAnnounce": ["/dns/$(UNDERLAY_NAME).{{ .Values.swarm.domain }}/tcp/4001"]}}'
            {{- end }}
            {{- with .Values.backup.existingSecret }}
            - name: UNDERLAY_BACKUP_S3_KEY
              valueFrom: {secretKeyRef: {name: {{ quote . }}, key: key}}
            - name: UNDERLAY_BACKUP_S3_SECRET
              valueFrom: {secretKeyRef: {name: {{ quote . }}, key: secret}}
            {{- end }}
            {{- with (.Values.cold).existingSecret }}
            - name: UNDERLAY_STORAGE_S3_KEY
              valueFrom: {secretKeyRef: {name: {{ quote . }}, key: key}}
            - name: UNDERLAY_STORAGE_S3_SECRET
              valueFrom: {secretKeyRef: {name: {{ quote . }}, key: secret}}
            {{- end }}
            # Commands in the pod find the peer and its token here, even if the volume is full.
            - {name: XDG_RUNTIME_DIR, value: /dev/shm}
            # For the temporary files of those commands.
            - {name: TMPDIR, value: /var/lib/underlay}
          ports:
            - {name: gateway, containerPort: 8080}
            - {name: api, containerPort: 9095}
            - {name: rest, containerPort: 9094}
            - {name: pinning, containerPort: 9097}
            - {name: s3, containerPort: 9098}
            - {name: cluster, containerPort: 9096}
            - {name: swarm, containerPort: 4001}
          # It delays the next step of an update, and never gives up: a restart would not help.
          startupProbe:
            exec: {command: [underlay, kubernetes, started]}
            periodSeconds: 5
            timeoutSeconds: 20
            failureThreshold: 2147483647
          # The gateway's check needs no leader, so content and the console outlast the majority.
          readinessProbe:
            httpGet: {path: /readyz, port: gateway}
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 2
          livenessProbe:
            httpGet: {path: /healthz, port: gateway}
            periodSeconds: 10
            timeoutSeconds: 10
            failureThreshold: 12
            terminationGracePeriodSeconds: 60
          lifecycle:
            preStop:
              exec: {command: [underlay, kubernetes, stopping]}
          terminationMessagePolicy: FallbackToLogsOnError
          resources: {{- toYaml .Values.resources | nindent 12 }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/underlay}
            - {name: settings, mountPath: /etc/underlay/settings, readOnly: true}
            - {name: secrets, mountPath: /etc/underlay/secrets, readOnly: true}
      volumes:
        - name: settings
          downwardAPI:
            items:
              - path: underlay.yaml
                fieldRef: {fieldPath: "metadata.annotations['underlay/settings']"}
        - name: secrets
          secret:
            secretName: {{ include "underlay.secret" . | quote }}
            defaultMode: 288 # 0440
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.volume.class }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ .Values.volume.size }}}
