{{- /*
Helm lists kinds among the API versions only when it is connected to Kubernetes. `helm template` therefore omits the
test, which `kubectl apply` would run as an ordinary Job.
*/ -}}
{{- if .Capabilities.APIVersions.Has "batch/v1/Job" }}
{{- $cluster := include "holdfast.testCluster" . }}
{{- $namespace := include "holdfast.testNamespace" . }}
{{- $name := printf "%s-smoke" $cluster }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  namespace: {{ $namespace | quote }}
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: test
    helm.sh/hook-weight: "-1"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
data:
  smoke.mjs: |
    {{- .Files.Get "files/smoke.mjs" | nindent 4 }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}
  namespace: {{ $namespace | quote }}
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: test
    helm.sh/hook-weight: "-1"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
automountServiceAccountToken: false
---
# The test creates its own cluster, reads its connection Secret and deletes the cluster.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}
  namespace: {{ $namespace | quote }}
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: test
    helm.sh/hook-weight: "-1"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
rules:
- apiGroups: [""]
  resources: [secrets]
  resourceNames: [{{ $cluster }}-connection]
  verbs: [get]
{{- if not .Values.test.cluster }}
- apiGroups: [holdfast.dev]
  resources: [memoryclusters]
  verbs: [create]
- apiGroups: [holdfast.dev]
  resources: [memoryclusters]
  resourceNames: [{{ $cluster }}]
  verbs: [delete]
{{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}
  namespace: {{ $namespace | quote }}
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: test
    helm.sh/hook-weight: "-1"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ $name }}
subjects:
- kind: ServiceAccount
  name: {{ $name }}
  namespace: {{ $namespace | quote }}
{{- if contains "Egress" (include "holdfast.policyTypes" (list . $namespace "holdfast-smoke")) }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}.job
  namespace: {{ $namespace | quote }}
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: test
    helm.sh/hook-weight: "-1"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: holdfast-smoke
      app.kubernetes.io/instance: {{ .Release.Name | quote }}
  policyTypes: [Egress]
  egress:
  {{- include "holdfast.apiServerEgress" . | nindent 2 }}
  - ports: [{port: 6379}]
    to:
    - podSelector:
        matchLabels:
          holdfast.dev/cluster: {{ $cluster | quote }}
{{- end }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}
  namespace: {{ $namespace | quote }}
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: test
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 0
  activeDeadlineSeconds: {{ add .Values.test.timeoutSeconds 30 }}
  template:
    metadata:
      {{- include "holdfast.scriptPodMetadata" (list . "holdfast-smoke") | nindent 6 }}
    spec:
      {{- $env := dict
        "NAMESPACE" $namespace
        "CLUSTER" $cluster
        "MAKE_CLUSTER" (empty .Values.test.cluster | toString)
        "CLUSTER_DOMAIN" .Values.clusterDomain
        "TIMEOUT_SECONDS" (.Values.test.timeoutSeconds | toString) }}
      {{- include "holdfast.scriptPod" (dict "root" . "name" $name "script" "smoke.mjs" "env" $env) | nindent 6 }}
{{- end }}
