# docs/operate/kubernetes.md explains how to use these values.

image:
  # An image built from deploy/container/Dockerfile. The default works if the nodes have it already.
  repository: underlay
  tag: latest
  pullPolicy: IfNotPresent
  # Name of a Secret with the credentials of a private registry.
  pullSecret: ""

# Number of peers, at least 3. A volunteer, with settings.mirror.source, may have 1.
peers: 3
# Number of peers that hold each pin, or "all". With "all", more peers add no room. As many
# copies as peers count as "all", so that writes go on while a peer is down.
copies: 2

# The volume of each peer. Kubernetes refuses a later change of these two values.
volume:
  size: 20Gi
  # Name of a StorageClass; empty: the default one.
  class: ""

# Of each peer. It fits its heap and its cache to the memory limit.
resources:
  requests: {cpu: 250m, memory: 512Mi}
  limits: {memory: 4Gi}

# preferred: the pods take different nodes and zones if they can, so one node is enough for a trial.
# nodes: each pod needs its own node. zones: they must also spread evenly over three zones or more.
spread: preferred
nodeSelector: {}
tolerations: []
podAnnotations: {}
# Replaces fields of the pods' security context. User and groups are 999, except on OpenShift.
podSecurityContext: {}

# How long a stopping pod may hand over its pins, or wait until the cluster can spare it: 12 hours.
# An ordinary stop takes under a minute, and a shorter period may cut requests off.
terminationGracePeriodSeconds: 43200

service:
  # Of the gateway's service.
  annotations: {}
  # For AKS Automatic. The service of the APIs then selects all pods of the release, so those of a
  # parent chart must not name a port api, rest, pinning, s3 or gateway.
  uniqueSelectors: false

# Name of your own Secret with the keys secret, admin-token and, for the ServiceMonitor,
# metrics-token. Each of its keys is a file in /etc/underlay/secrets. Empty: the chart generates one.
existingSecret: ""

backup:
  # s3://BUCKET/PREFIX; empty: no backups.
  to: ""
  # URL of the S3 service; empty: AWS.
  endpoint: ""
  # Name of a Secret with the keys key and secret. Empty: the AWS role of the chart's service
  # account, as EKS Pod Identity assigns it.
  existingSecret: ""

# Moves the content from the volumes to a bucket: docs/operate/cold.md.
cold:
  # s3://BUCKET/PREFIX; empty: all content stays on the volumes.
  place: ""
  # The most that each peer keeps there, such as 8TB; empty: 10TB.
  max: ""
  # As for backup.
  endpoint: ""
  existingSecret: ""

# An Ingress for the gateway. The private APIs get none.
ingress:
  enabled: false
  # Printed links use the first host. The others may be wildcards.
  hosts: []
  className: ""
  # By default the chart makes ingress-nginx pass uploads of any size, and turns its access log off,
  # because queries have the secrets of links. Your annotations replace those defaults.
  annotations: {}
  # Name of a Secret with the certificate of these hosts; empty: plain HTTP.
  tlsSecret: ""

# A load balancer on TCP port 4001 for each peer, so that other IPFS nodes can connect to it.
swarm:
  enabled: false
  # Each peer announces POD.DOMAIN, which you must point at its balancer.
  domain: ""
  annotations: {}

# Needs the Prometheus Operator.
serviceMonitor:
  enabled: false
  # The labels by which your Prometheus selects its monitors.
  labels: {}

# Any of docs/reference/settings.md, nested as in a settings file, such as {log: {level: debug}}.
# The value null removes one. The chart refuses those that it sets itself, and says what to use.
settings: {}
