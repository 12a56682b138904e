# docs/operate/KUBERNETES.md explains how to scale, enable TLS, back up and restore.

# Required: an image built from packaging/docker/Dockerfile, such as REGISTRY/quoll:TAG.
image: ""
imagePullPolicy: IfNotPresent
imagePullSecrets: [] # [{name: SECRET}]

# Servers that vote: 1, 3, 5 or 7. Their IDs start at 1.
voters: 3
# Former voters that keep running until the ensemble has removed them. To go from five voters to
# three, upgrade with voters=3,retiring=2, and then with retiring=0.
retiring: 0
# Servers that serve clients without voting. Their IDs start at 101.
observers: 0

# When servers with empty volumes may start an empty tree:
#   whenAllEmpty  if all voters are running and none has data; the default, except for helm upgrade
#   false         never; the default for helm upgrade
#   true          if the first majority of the voters is empty
bootstrap: null
# OnDelete updates only the pods that you delete, for an upgrade that repairs a pod that is down.
# If Helm 4 then reports that rollingUpdate is invalid, add --server-side=false to that upgrade.
updateStrategy: RollingUpdate

# Run the pods without their servers, for quoll restore, recover and fsck.
maintenance: false

# Additional zoo.cfg keys; see docs/reference/CONFIGURATION.md. A change restarts the servers one at a time.
config:
  tickTime: 2000
  initLimit: 10
  syncLimit: 5
  4lw.commands.whitelist: srvr,mntr,ruok,conf
logLevel: info # debug, info, warn or error
logFormat: text # or json

# Each server's volumes. Kubernetes does not allow these values to change after installation.
storage:
  size: 10Gi
  className: "" # the cluster's default
  logSize: "" # if set, the transaction log gets a volume of its own
  logClassName: ""

resources:
  requests: {cpu: 500m, memory: 1Gi}
  limits: {memory: 2Gi}

# How voters, and observers among themselves, are spread: required, preferred or none.
spread:
  nodes: required
  zones: preferred
# How many voters a node drain may evict at once. It must leave a majority.
maxUnavailable: 1
# How long a restarted server must serve before the next one restarts, so that its clients can settle.
minReadySeconds: 10

# Each Secret holds tls.crt, tls.key and ca.crt, as cert-manager writes them.
tls:
  client:
    secretName: "" # opens port 2281
    clientAuth: need # whether clients must present a certificate: need, want or none
    plaintext: true # if false, port 2181 is reachable only inside the pod
  quorum:
    secretName: ""
    # A running ensemble moves one step per upgrade: no Secret, accept, prefer, require.
    mode: "" # needs secretName, with which it defaults to require

# The servers authenticate each other with the key "password" of the Secret NAME-peers. Helm generates
# it once. With helm template or Argo CD, create it yourself and set the mode.
peerAuth:
  # A running ensemble moves one step per upgrade: none, accept, prefer, require.
  mode: "" # require for helm install, and otherwise unchanged

superuser:
  secretName: "" # its key "password" enables the identity digest:super:PASSWORD

# The Service that clients connect to. Empty values keep the defaults of Kubernetes.
service:
  type: ClusterIP # or NodePort, or LoadBalancer
  annotations: {}
  labels: {}
  clusterIP: ""
  nodePorts: {client: 0, clientTLS: 0} # 0 lets Kubernetes choose
  loadBalancerClass: ""
  loadBalancerSourceRanges: []
  externalTrafficPolicy: "" # Local keeps the clients' addresses, which maxClientCnxns and ip ACLs use
  ipFamilyPolicy: ""
  trafficDistribution: ""

# Closes the servers' other ports to all but themselves. It needs a network plugin that enforces policies.
networkPolicy:
  enabled: false
  # Who may connect, as in the "from" of a NetworkPolicy. An empty list admits everyone.
  clients: [] # [{podSelector: {matchLabels: {app: kafka}}}]; the backup job is always admitted
  metrics: []
  extraIngress: [] # whole rules, such as one for the admin server

metrics:
  enabled: true # Prometheus metrics on port 7000
  serviceMonitor:
    enabled: false # needs the Prometheus Operator
    interval: 30s
    labels: {}

backup:
  enabled: false # needs superuser.secretName
  claimName: "" # an existing PersistentVolumeClaim
  schedule: "0 3 * * *"
  keepDays: 30
  resources: # the job holds the whole tree in memory
    requests: {cpu: 100m, memory: 1Gi}
    limits: {memory: 2Gi}

# Init containers that run after /conf/zoo.cfg and myid are written. Unless they set their own, they
# get the server's image, volumeMounts, resources and securityContext.
initContainers: []
extraEnv: []
extraVolumes: []
extraVolumeMounts: []

# Ready means serving clients. Live means responding, even while there is no leader.
readinessProbe:
  exec: {command: [quoll, health]}
  periodSeconds: 5
  timeoutSeconds: 6
livenessProbe:
  exec: {command: [quoll, 4lw, srvr]}
  periodSeconds: 10
  timeoutSeconds: 11
  failureThreshold: 6
startupProbe: # a large tree takes a while to load
  exec: {command: [quoll, 4lw, srvr]}
  periodSeconds: 5
  timeoutSeconds: 11
  failureThreshold: 120

# Any user works. On OpenShift, set runAsUser, runAsGroup and fsGroup to null.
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

podAnnotations: {}
podLabels: {}
serviceAccountName: "" # an existing ServiceAccount; its token is not mounted
affinity: {} # of the servers, in addition to spread
nodeSelector: {}
tolerations: []
priorityClassName: ""

# The prefix of all object names. Default: RELEASE-quoll, or RELEASE if that contains "quoll".
fullnameOverride: ""
clusterDomain: cluster.local
