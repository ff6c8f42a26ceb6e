# docs/operations/kubernetes.md describes the procedures that use these values.

image:
  # Required. Build the image from launch/Dockerfile, and push it to your registry.
  repository: ""
  # The default is the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

# The number of pods. The pod with ordinal N runs the node with ID N + 1.
replicas: 3
# The lowest ordinal. A node ID is never reused, so a cluster shrinks by raising this value.
firstOrdinal: 0

# Whether pods with empty volumes may form a new cluster: true, false or auto. auto is true for
# `helm install` and `helm template`, and false for `helm upgrade`. If your deployment tool renders
# the chart with `helm template`, set false after the first start.
bootstrap: auto
# The number of nodes that form a new cluster. Do not change it while bootstrap is true.
initialNodes: 3

# The Secret with the key files n1.key, n2.key, ... and join.key. The default is NAME-keys, where
# NAME is the name of the StatefulSet.
keysSecret: ""

# Node options, as in docs/reference/configuration.md. A change restarts the pods.
options:
  # The budget is not a hard limit, so keep it at about half of the container's memory limit.
  memory: 1GiB

resources:
  requests: {cpu: 500m, memory: 2Gi}
  limits: {memory: 2Gi}

# Kubernetes does not allow changes to `storage`, `backup.storage` or `backup.enabled` after the
# installation. An empty className selects the default storage class.
storage:
  size: 10Gi
  className: ""

# Each node writes verified backups to a second volume of its own. That volume needs room for
# `keep` + 3 copies of the data, plus 1 GiB.
backup:
  enabled: true
  every: 6h
  keep: 4
  storage:
    size: 20Gi
    className: ""

metrics:
  # A Secret with tls.crt and tls.key. If it is set, the metrics and the probes use HTTPS.
  tlsSecret: ""
  # Requires the Prometheus Operator.
  serviceMonitor:
    enabled: false
    interval: 30s
    labels: {}
    # How Prometheus verifies the certificate of tlsSecret.
    tlsConfig: {}

# etcd's API on port 2379.
etcd:
  enabled: false
  # A Secret with tls.crt, tls.key and ca.crt. Required if the port is enabled.
  tlsSecret: ""

# required: never place two pods on one host. preferred: do so only if no other host fits.
antiAffinity: required
topologySpreadConstraints: []
nodeSelector: {}
tolerations: []
priorityClassName: ""

# The pause between two pods of a rolling update. It must cover the lifetime of cached DNS records,
# so that all nodes know the new address of one pod before the next pod stops.
minReadySeconds: 30
# How long a node may take to find its peers and read its Raft log before it is restarted.
startupSeconds: 600

clusterDomain: cluster.local
# Use "[::]" if the pods have IPv6 addresses.
listenAddress: 0.0.0.0

podLabels: {}
podAnnotations: {}
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 7238
  runAsGroup: 7238
  # This group owns the volumes and the key files.
  fsGroup: 7238
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
