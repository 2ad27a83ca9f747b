{{- /*
CRDs outlive their release, and Helm refuses to install over objects of another release. Such CRDs are omitted from this
release once, and a hook applies them and marks them as owned by it. The next upgrade includes them normally.
*/ -}}
{{- $found := list }}
{{- if .Values.crds.create }}
{{- range splitList " " (include "holdfast.crds" .) }}
{{- if include "holdfast.crdToTakeOver" (list $ .) }}
{{- $found = append $found . }}
{{- end }}
{{- end }}
{{- end }}
{{- if $found }}
{{- $name := printf "%s-crds" (include "holdfast.fullname" .) }}
{{- $clusterName := printf "%s-crds" (include "holdfast.clusterName" .) }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  {{- include "holdfast.takeOverHook" . | nindent 2 }}
data:
  take-over.mjs: |
    {{- .Files.Get "files/take-over.mjs" | nindent 4 }}
  {{- range $found }}
  {{ . }}.yaml: |
    {{- include "holdfast.crd" (list $ .) | nindent 4 }}
  {{- end }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  {{- include "holdfast.takeOverHook" . | nindent 2 }}
automountServiceAccountToken: false
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $clusterName }}
  {{- include "holdfast.takeOverHook" . | nindent 2 }}
rules:
- apiGroups: [apiextensions.k8s.io]
  resources: [customresourcedefinitions]
  resourceNames: {{ toJson $found }}
  verbs: [patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ $clusterName }}
  {{- include "holdfast.takeOverHook" . | nindent 2 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: {{ $clusterName }}
subjects:
- kind: ServiceAccount
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
{{- if contains "Egress" (include "holdfast.policyTypes" (list . .Release.Namespace "holdfast-crds")) }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}.job
  namespace: {{ .Release.Namespace | quote }}
  {{- include "holdfast.takeOverHook" . | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: holdfast-crds
      app.kubernetes.io/instance: {{ .Release.Name | quote }}
  policyTypes: [Egress]
  egress:
  {{- include "holdfast.apiServerEgress" . | nindent 2 }}
{{- end }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  {{- include "holdfast.takeOverHook" . | nindent 2 }}
    # Runs after the hooks that it depends on.
    helm.sh/hook-weight: "1"
spec:
  backoffLimit: 3
  template:
    metadata:
      {{- include "holdfast.scriptPodMetadata" (list . "holdfast-crds") | nindent 6 }}
    spec:
      {{- $env := dict "CLUSTER_DOMAIN" .Values.clusterDomain }}
      {{- include "holdfast.scriptPod" (dict "root" . "name" $name "script" "take-over.mjs" "env" $env) | nindent 6 }}
{{- end }}
