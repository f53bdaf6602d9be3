image:
  # Set in a released chart. Otherwise build deploy/docker/Dockerfile and push it to your registry.
  repository: ""
  # Defaults to the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

# Voters. Change this with helm upgrade; kubectl scale does not change the membership.
replicaCount: 3

fullnameOverride: ""
clusterDomain: cluster.local

# zoo.cfg keys for voters and observers. $(NAME) expands to a variable from extraEnv.
config:
  4lw.commands.whitelist: srvr,mbrs,hlth,ruok,mntr

ports:
  client: 2181
  tls: 2281
  quorum: 2888
  gossip: 3888
  http: 8080

peerEncryption:
  # Pods with and without a key cannot communicate. To change this in a running ensemble, use
  # existingSecret and follow "Enable encryption without downtime" in docs/operating/security.md.
  # If false, the chart sets gossip.insecure=true: any host that reaches the pods can get all data.
  enabled: true
  # A Secret with the entry gossip.keys. If empty, the chart generates one and reuses it.
  # Set it with Argo CD or helm template, which would generate another key at each run.
  existingSecret: ""

clientTls:
  # A Secret with the two entries below. Setting it opens ports.tls.
  existingSecret: ""
  keyStore: tls-combined.pem
  trustStore: ca.crt
  # Also keeps ports.client open.
  allowPlaintext: false

# To change these after the installation, follow the steps that helm upgrade prints.
persistence:
  size: 10Gi
  # Empty selects the default class.
  storageClass: ""

# Continuous backup by the voters; see docs/operating/backup.md. Put its other keys in config.
archive:
  # s3://bucket/prefix, or a directory from extraVolumeMounts that all voters share.
  url: ""
  # For an S3-compatible store other than AWS.
  endpoint: ""
  region: ""
  retention: ""
  # A Secret with the entries AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.
  # For web identity, set serviceAccount.annotations instead.
  credentialsSecret: ""
  # A Secret with the entry archive.keys, which encrypts the archive. Keep a copy outside the cluster.
  keySecret: ""

service:
  type: ClusterIP
  annotations: {}

podDisruptionBudget:
  enabled: true

# A preStop hook that keeps a deleted voter running until the others can do without it. Rollouts and
# rollbacks ignore the disruption budget. Needs permission to create a Role and a RoleBinding.
stopGuard:
  enabled: true
  # The voters' termination grace period: seven days.
  timeoutSeconds: 604800

# How long a restarted voter must be ready before the rollout continues.
minReadySeconds: 10

# The voters' service account.
serviceAccount:
  # An existing account. If empty, the chart creates one with these annotations.
  name: ""
  annotations: {}

# The tree may use half of the memory limit. In the benchmarks, a server needs about 15m of CPU
# without clients, and 125m with 3,000 sessions and 300 requests a second in the ensemble.
resources:
  requests: {cpu: 250m, memory: 1Gi}
  limits: {memory: 1Gi}
nodeSelector: {}
tolerations: []
# If empty, pods prefer different nodes and zones.
affinity: {}

# Read replicas without persistent volumes, behind their own Service.
observers:
  replicaCount: 0
  resources:
    requests: {cpu: 250m, memory: 1Gi}
    limits: {memory: 1Gi}
  nodeSelector: {}
  tolerations: []
  affinity: {}

monitoring:
  # These two need the Prometheus Operator.
  podMonitor: false
  prometheusRule: false
  # A ConfigMap for Grafana's dashboard sidecar.
  dashboard: false
  labels: {}

# The remaining values apply to voters and observers.
podAnnotations: {}
podLabels: {}
priorityClassName: ""
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
# OpenShift assigns ids itself, so there the chart leaves out each id below that is 1000.
keepIdsOnOpenShift: false
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
startupProbe: {periodSeconds: 2, timeoutSeconds: 5, failureThreshold: 300}
livenessProbe: {periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 12}
readinessProbe: {periodSeconds: 3, timeoutSeconds: 3, failureThreshold: 3}
