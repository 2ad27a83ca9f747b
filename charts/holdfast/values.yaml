# The image of the operator, which is also that of new clusters; others follow in their maintenance windows.
image:
  repository: holdfast
  # Empty: the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
# Secrets for pulling the image, such as [{name: registry}]. Members have their own: spec.imagePullSecrets.
imagePullSecrets: []

# One replica leads, the others stand by.
replicas: 2

# Namespaces whose clusters are looked after. Empty: all, with a ClusterRole instead of Roles.
watchNamespaces: []

# DNS domain of the Kubernetes cluster.
clusterDomain: cluster.local

logLevel: info

crds:
  # CRDs stay when the chart is uninstalled: deleting them would delete every database. The next release that is installed
  # or upgraded with `create` takes them over, by a Job.
  create: true

# What spec.nodeType may name: resources of data members.
nodeTypes:
  db.t4g.small: {cpu: 250m, memory: 1400Mi}
  db.t4g.medium: {cpu: 500m, memory: 3160Mi}
  db.r6g.large: {cpu: "2", memory: 13Gi}
  db.r6g.xlarge: {cpu: "4", memory: 26Gi}
  db.r6g.2xlarge: {cpu: "8", memory: 52Gi}
  db.r7g.large: {cpu: "2", memory: 13Gi}
  db.r7g.xlarge: {cpu: "4", memory: 26Gi}
  db.r7g.2xlarge: {cpu: "8", memory: 52Gi}

resources:
  requests: {cpu: 100m, memory: 256Mi}
  limits: {memory: 256Mi}

# What the operator and all members run as: a number for user and group, or none, so that Kubernetes gives each
# namespace its own as OpenShift does (SCC restricted-v2). auto: none on OpenShift, else 1000. Members take a change
# at their next restart, and keep their data.
runAsUser: auto

# A member whose volume was on a node's own disk gets a new one when that node has been gone from Kubernetes for so long.
goneNodeSeconds: 1800

# Where the backups of clusters lie that name no place; as spec.backups, such as {s3: {bucket: backups}}. Secrets, claims
# and ServiceAccounts are looked for in the namespace of each cluster.
backups: {}

priorityClassName: ""
nodeSelector: {}
tolerations: []
# Empty: replicas prefer different nodes.
affinity: {}
podLabels: {}
podAnnotations: {}

serviceAccount:
  create: true
  # Empty: the name of the release.
  name: ""
  annotations: {}

rbac:
  create: true
  # Lets the built-in roles view, edit and admin see and change the kinds of Holdfast.
  aggregate: true

admissionPolicy:
  # The ValidatingAdmissionPolicies that enforce spec.deletionProtection. They are cluster-wide objects, so auto installs
  # them only if rbac.create is true and Kubernetes has the API. Without them, protected clusters report ProtectionIncomplete.
  create: auto

metrics:
  service:
    create: true
    annotations: {}
  # For the Prometheus operator: the operator's own metrics.
  serviceMonitor:
    create: false
    interval: 30s
    labels: {}
  # For the Prometheus operator: the metrics of all members.
  podMonitor:
    create: false
    interval: 15s
    labels: {}
  # For the Prometheus operator: alerts over these metrics. docs/ALERTS.md says what to do about each.
  prometheusRule:
    create: false
    labels: {}
    # An address at which you keep a copy of that page: each alert then links to its chapter.
    runbookUrl: ""
  # For Grafana: dashboards of all clusters, of one cluster and of the operator, as ConfigMaps. These labels and annotations
  # are those that the sidecar of kube-prometheus-stack looks for.
  dashboards:
    create: false
    labels: {grafana_dashboard: "1"}
    annotations: {grafana_folder: Holdfast}

# What `helm test` writes to and reads from.
test:
  # An existing cluster that admits everybody (open-access). Empty: a small one is made and removed again.
  cluster: ""
  # Its namespace. Empty: the first of watchNamespaces, else that of the release.
  namespace: ""
  timeoutSeconds: 240
