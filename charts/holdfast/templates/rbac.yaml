{{- if .Values.rbac.create }}
{{- $name := include "holdfast.fullname" . }}
{{- $clusterName := include "holdfast.clusterName" . }}
# The operator reads zones from node labels, and from a PersistentVolume the nodes that can access it.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $clusterName }}
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
rules:
- apiGroups: [""]
  resources: [nodes]
  verbs: [get, list, watch]
- apiGroups: [""]
  resources: [persistentvolumes]
  verbs: [get]
# To report why the issuer in tls.issuerRef is not ready.
- apiGroups: [cert-manager.io]
  resources: [clusterissuers]
  verbs: [get]
{{- if not .Values.watchNamespaces }}
{{ include "holdfast.namespacedRules" . }}
{{- else }}
# Kubernetes deletes the operator's Role with its namespace, but the operator must still remove its finalizers there.
- apiGroups: [""]
  resources: [namespaces]
  resourceNames: {{ toJson .Values.watchNamespaces }}
  verbs: [get]
{{- if include "holdfast.admissionPolicy" . }}
# RBAC cannot limit this rule to namespaces. The admission policy {{ $clusterName }}-scope does.
- apiGroups: [holdfast.dev]
  resources: [memoryclusters, snapshots]
  verbs: [get, list, watch, patch]
{{- end }}
{{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ $clusterName }}
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: {{ $clusterName }}
subjects:
- kind: ServiceAccount
  name: {{ include "holdfast.serviceAccountName" . }}
  namespace: {{ .Release.Namespace | quote }}
{{- range .Values.watchNamespaces }}
{{- if not (include "holdfast.namespaceIsGone" (list $ .)) }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}
  namespace: {{ . | quote }}
  labels:
    {{- include "holdfast.labels" $ | nindent 4 }}
rules:
{{ include "holdfast.namespacedRules" $ }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}
  namespace: {{ . | quote }}
  labels:
    {{- include "holdfast.labels" $ | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ $name }}
subjects:
- kind: ServiceAccount
  name: {{ include "holdfast.serviceAccountName" $ }}
  namespace: {{ $.Release.Namespace | quote }}
{{- end }}
{{- end }}
---
# For leader election among the operator's replicas.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}-leader
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
rules:
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  verbs: [get, create, update, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}-leader
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ $name }}-leader
subjects:
- kind: ServiceAccount
  name: {{ include "holdfast.serviceAccountName" . }}
  namespace: {{ .Release.Namespace | quote }}
{{- if .Values.rbac.aggregate }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $clusterName }}-view
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
    rbac.authorization.k8s.io/aggregate-to-view: "true"
    servicebinding.io/controller: "true"
rules:
- apiGroups: [holdfast.dev]
  resources: [memoryclusters, users, acls, snapshots, parametergroups, subnetgroups]
  verbs: [get, list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $clusterName }}-edit
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
rules:
- apiGroups: [holdfast.dev]
  resources: [memoryclusters, users, acls, snapshots, parametergroups, subnetgroups]
  verbs: [create, update, patch, delete, deletecollection]
- apiGroups: [holdfast.dev]
  resources: [memoryclusters/scale]
  verbs: [get, update, patch]
{{- end }}
{{- end }}
