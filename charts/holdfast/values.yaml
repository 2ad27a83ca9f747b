# Whether a parent chart installs Holdfast, if its dependency has `condition: holdfast.enabled`. This chart ignores it.
enabled: true

# A suffix for the names of the operator's objects. If empty, they are named after the release alone.
nameOverride: ""
# The name of the operator's objects, instead of the release name and nameOverride. Set one of the two in a subchart.
fullnameOverride: ""
# Additional labels for all objects of the chart and for the operator's pods.
commonLabels: {}

# The image of the operator. New clusters use it too, and existing clusters upgrade to it in their maintenance windows.
image:
  # The image repository.
  repository: holdfast
  # The image tag. If empty, the chart's appVersion is used.
  tag: ""
  # The image digest, such as sha256:0123…. If set, it pins the image, and the tag is only informative.
  digest: ""
  # The pull policy for the operator's image: Always, IfNotPresent or Never.
  pullPolicy: IfNotPresent
# Secrets for pulling the operator's image, such as [{name: registry}]. Members use spec.imagePullSecrets instead.
imagePullSecrets: []

# The number of operator replicas. One is the leader, and the others are on standby.
replicas: 2

# The namespaces in which the operator manages clusters. If empty, it manages all namespaces and gets a ClusterRole
# instead of Roles.
watchNamespaces: []

# The DNS domain of the Kubernetes cluster.
clusterDomain: cluster.local

# The operator's log level: debug, info, warn or error.
logLevel: info

# Settings for the CustomResourceDefinitions.
crds:
  # Whether to install and upgrade the CRDs. They are kept when the chart is uninstalled, because deleting them would
  # delete every database. The next release with this setting adopts them with a Job.
  create: true

# The values that spec.nodeType accepts, with the CPU and memory of a data member for each. A type with a capacity
# enables data tiering.
nodeTypes:
  # A data member with 250m of CPU and 1400 MiB of memory.
  db.t4g.small: {cpu: 250m, memory: 1400Mi}
  # A data member with 500m of CPU and 3160 MiB of memory.
  db.t4g.medium: {cpu: 500m, memory: 3160Mi}
  # A data member with 2 CPUs and 13 GiB of memory.
  db.r6g.large: {cpu: "2", memory: 13Gi}
  # A data member with 4 CPUs and 26 GiB of memory.
  db.r6g.xlarge: {cpu: "4", memory: 26Gi}
  # A data member with 8 CPUs and 52 GiB of memory.
  db.r6g.2xlarge: {cpu: "8", memory: 52Gi}
  # A data member with 16 CPUs and 105 GiB of memory.
  db.r6g.4xlarge: {cpu: "16", memory: 105Gi}
  # A data member with 32 CPUs and 209 GiB of memory.
  db.r6g.8xlarge: {cpu: "32", memory: 209Gi}
  # A data member with 4 CPUs, 26 GiB of memory and data tiering up to 125 GiB.
  db.r6gd.xlarge: {cpu: "4", memory: 26Gi, capacity: 125Gi}
  # A data member with 8 CPUs, 52 GiB of memory and data tiering up to 250 GiB.
  db.r6gd.2xlarge: {cpu: "8", memory: 52Gi, capacity: 250Gi}
  # A data member with 2 CPUs and 13 GiB of memory.
  db.r7g.large: {cpu: "2", memory: 13Gi}
  # A data member with 4 CPUs and 26 GiB of memory.
  db.r7g.xlarge: {cpu: "4", memory: 26Gi}
  # A data member with 8 CPUs and 52 GiB of memory.
  db.r7g.2xlarge: {cpu: "8", memory: 52Gi}
  # A data member with 16 CPUs and 105 GiB of memory.
  db.r7g.4xlarge: {cpu: "16", memory: 105Gi}
  # A data member with 32 CPUs and 209 GiB of memory.
  db.r7g.8xlarge: {cpu: "32", memory: 209Gi}

# The zone of each subnet ID that a SubnetGroup may list, such as {subnet-abc123: eu-west-1a}. Zone names need no entry.
subnets: {}

# The NetworkPolicy peers of each ID that spec.securityGroupIds accepts, such as
# {sg-shop: [{podSelector: {matchLabels: {app: shop}}}]}.
securityGroups: {}

# The resources of the operator's container.
resources:
  # The CPU and memory requests of the operator.
  requests: {cpu: 100m, memory: 256Mi}
  # The resource limits of the operator. Its JavaScript heap gets five eighths of the memory.
  limits: {memory: 512Mi}

# The user and group ID of the operator and all members: a number, none or auto. With none, the platform assigns an ID
# to each namespace, as OpenShift does (SCC restricted-v2). auto means none on OpenShift and 1000 elsewhere. Members
# apply a change at their next restart and keep their data.
runAsUser: auto

# The number of seconds that a node must be absent from Kubernetes before a member with a local volume on that node gets
# a new volume.
goneNodeSeconds: 1800

# The default backup location for clusters that set none, in the format of spec.backups, such as
# {s3: {bucket: backups}}. Secrets, claims and ServiceAccounts are looked up in the namespace of each cluster.
backups: {}

# The keys that verify ServiceAccount tokens. By default, the operator reads them from the API server and from the
# issuer's discovery document. docs/how-to/token-login.md explains when to set these values.
tokenLogin:
  # The issuer (the claim iss) of the tokens. If empty, it is the one that the API server reports.
  issuer: ""
  # The HTTPS URL of the issuer's key set. If empty, the issuer's discovery document names it.
  jwksUrl: ""
  # The issuer's key set, such as {keys: [{kty: RSA, kid: a, n: …, e: AQAB}]}. If set, the operator never connects to the
  # issuer. With {keys: []}, only the keys of the API server are trusted.
  jwks: {}

# The PriorityClass of the operator's pods.
priorityClassName: ""
# The node selector of the operator's pods and the chart's Jobs.
nodeSelector: {}
# The tolerations of the operator's pods and the chart's Jobs.
tolerations: []
# The affinity of the operator's pods. If empty, the replicas prefer different nodes.
affinity: {}
# Additional labels for the operator's pods.
podLabels: {}
# Annotations for the operator's pods.
podAnnotations: {}

# The operator's ServiceAccount.
serviceAccount:
  # Whether to create the ServiceAccount.
  create: true
  # The name of the ServiceAccount. If empty, it is the name of the other objects, or "default" if create is false.
  name: ""
  # Annotations for the ServiceAccount.
  annotations: {}

# The operator's RBAC objects.
rbac:
  # Whether to create the operator's roles and role bindings.
  create: true
  # Whether the built-in roles get access to Holdfast resources: view can read them, and edit and admin can change them.
  aggregate: true

# The ValidatingAdmissionPolicies that enforce spec.deletionProtection.
admissionPolicy:
  # Whether to install the policies: true, false or auto. They are cluster-wide objects, so auto installs them only if
  # rbac.create is true and Kubernetes has the API. Without them, protected clusters report ProtectionIncomplete.
  create: auto

# NetworkPolicies for namespaces that deny traffic by default. docs/reference/network.md lists all flows.
networkPolicy:
  # Whether to create policies for the operator and the chart's Jobs: true, false or auto. auto creates them if Helm
  # finds a policy for all pods of their namespace, which needs a connection to Kubernetes.
  create: auto
  # The egress rules by which the operator and the chart's Jobs reach the API server. If empty, they may connect to the
  # ports 443, 6443 and 8443 of any address. DNS and the members are always allowed. For token login on EKS, the rules must
  # also allow the issuer of ServiceAccount tokens.
  operatorEgress: []
  # The egress rules by which backup jobs reach object stores. If empty, a job that uses a bucket may connect anywhere.
  # The rules also apply to archivers and replicators, so they must allow the source in spec.follow.redis.
  # DNS and the members are always allowed. This value does not depend on create.
  backupEgress: []

# The gateway, which serves the MemoryDB API to the AWS CLI, the SDKs and Terraform. Its pods use the operator's image,
# scheduling values, podLabels and podAnnotations.
gateway:
  # Whether to run the gateway.
  enabled: false
  # The number of gateway replicas.
  replicas: 2
  # The ServiceAccounts that the gateway may act as, such as [{namespace: shop, serviceAccount: deployer}]. An entry with
  # keySecretName also has a permanent key: a Secret in the release namespace with AWS_ACCESS_KEY_ID and
  # AWS_SECRET_ACCESS_KEY. Helm skips a caller whose namespace does not exist.
  callers: []
  # A Secret with the gateway's tls.crt and tls.key. If empty, the chart generates a certificate for ten years, which needs
  # a connection to Kubernetes to stay the same between upgrades.
  tlsSecretName: ""
  # A Secret whose session-key, at least 32 random characters, signs temporary credentials. If empty, it is generated too.
  sessionSecretName: ""
  # The spec.storage.reclaimPolicy of clusters that the gateway creates. With Delete, DeleteCluster deletes the data.
  reclaimPolicy: Delete
  # The sustained request rate for each caller on each replica. A burst can have five times as many requests.
  requestsPerSecond: 20
  # The resources of the gateway's container.
  resources:
    # The CPU and memory requests of the gateway.
    requests: {cpu: 50m, memory: 128Mi}
    # The resource limits of the gateway.
    limits: {memory: 256Mi}

# Monitoring with Prometheus and Grafana.
metrics:
  # The Service for the operator's metrics.
  service:
    # Whether to create the Service.
    create: true
    # Annotations for the Service.
    annotations: {}
  # The ServiceMonitor that scrapes the operator. It requires the Prometheus Operator.
  serviceMonitor:
    # Whether to create the ServiceMonitor.
    create: false
    # The scrape interval for the operator.
    interval: 30s
    # Additional labels for the ServiceMonitor, such as those that your Prometheus selects.
    labels: {}
  # The PodMonitor that scrapes all members. It requires the Prometheus Operator.
  podMonitor:
    # Whether to create the PodMonitor.
    create: false
    # The scrape interval for members.
    interval: 15s
    # Additional labels for the PodMonitor, such as those that your Prometheus selects.
    labels: {}
  # The PrometheusRule with the alerts. It requires the Prometheus Operator. docs/ALERTS.md has a runbook for each alert.
  prometheusRule:
    # Whether to create the PrometheusRule.
    create: false
    # Additional labels for the PrometheusRule, such as those that your Prometheus selects.
    labels: {}
    # The URL of your copy of the runbook page. If set, each alert links to its section there.
    runbookUrl: ""
  # ConfigMaps with the Grafana dashboards for all clusters, one cluster and the operator.
  dashboards:
    # Whether to create the ConfigMaps.
    create: false
    # Labels for the ConfigMaps. The Grafana sidecar of kube-prometheus-stack selects the default label.
    labels: {grafana_dashboard: "1"}
    # Annotations for the ConfigMaps. The default names the folder for the Grafana sidecar of kube-prometheus-stack.
    annotations: {grafana_folder: Holdfast}

# The pods of the chart's own Jobs: the test, and the hook that takes over the CRDs of an earlier release.
jobs:
  # Additional labels for the pods. A Job never ends with an ordinary sidecar, so turn injection off with a label or an annotation.
  podLabels: {}
  # Annotations for the pods.
  podAnnotations: {}
  # The resources of the container.
  resources:
    # The CPU and memory requests.
    requests: {cpu: 10m, memory: 64Mi}
    # The resource limits.
    limits: {memory: 128Mi}

# Settings for the chart's test (helm test), which writes and reads one key.
test:
  # The name of an existing cluster to test, with a generated password or open access. If empty, the test creates a small cluster and deletes it.
  cluster: ""
  # The namespace of the test cluster. If empty, it is the first of watchNamespaces that exists, or else the release namespace.
  namespace: ""
  # The number of seconds after which the test stops retrying and fails.
  timeoutSeconds: 240
