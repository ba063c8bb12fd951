# docs/setup/kubernetes.md explains these values.

# Required: the public name of the Service, such as mail.example.org. All pods use it.
hostname: ""
# Required: the first account, such as you@example.org. It is created once, with its domain.
address: ""

image:
  # Required: where you pushed the image that packaging/docker/Dockerfile builds.
  repository: ""
  # The default is the appVersion of the chart.
  tag: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

# Three pods tolerate the failure of one. Run "ringpost leave" in the last pod before you lower this.
replicas: 3

# A Secret with the keys store-key, join-secret and password. If this is empty, Helm generates one and never deletes it.
existingSecret: ""

tls:
  # A Secret of the type kubernetes.io/tls. If this is empty, certificates come from ACME.
  secretName: ""

# Kubernetes does not let an upgrade change these.
storage:
  size: 20Gi
  className: ""

# Each is a port of the Service. Port 80 is added for ACME.
listeners:
  smtp: true
  submission: true
  submissions: true
  imap: false
  imaps: true
  pop3: false
  pop3s: false
  managesieve: false
  https: true

service:
  type: LoadBalancer
  # Cluster replaces the client's address, so it needs proxyProtocol.trusted.
  externalTrafficPolicy: Local
  annotations: {}
  # More fields of the Service, such as loadBalancerClass or ipFamilyPolicy.
  extraSpec: {}

proxyProtocol:
  # Addresses or networks of the load balancers that send a PROXY header. Each can claim any client address.
  trusted: []

# With "required", a pod stays pending rather than share a host, or make the zones uneven.
spread:
  hosts: required
  zones: preferred

# Ringpost sizes its caches and threads from the memory limit. A CPU limit would stall heartbeats.
resources:
  requests:
    cpu: 500m
    memory: 2Gi
  limits:
    memory: 2Gi

shutdown:
  # Time for the load balancer to stop sending new connections to a pod that is being deleted.
  delaySeconds: 10
  # Becomes shutdown.graceMs, which limits both the drain and the stop.
  graceSeconds: 60

# Configuration keys, such as "log.level: debug". A change restarts the pods one at a time.
config: {}
# Initial values of cluster-wide settings, such as "acme.contact: you@example.org". Change them with "ringpost set".
# With backup.target here, pods that have all lost their volumes wait for a restore instead of starting empty.
# For S3, that also needs backup.s3.endpoint here, and AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY in extraEnv.
settings: {}

# Runs the pods without a node, for commands such as "ringpost restore".
maintenance: false

clusterDomain: cluster.local
serviceAccountName: ""
priorityClassName: ""
podAnnotations: {}
podLabels: {}
nodeSelector: {}
tolerations: []
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
