{{- /* The gateway can review tokens and impersonate the listed callers. It has no permission on any Holdfast resource. */}}
{{- $name := include "holdfast.gateway" . }}
{{- if $name }}
{{- $role := printf "%s-gateway" (include "holdfast.clusterName" .) }}
{{- $labels := include "holdfast.gatewayLabels" . | nindent 4 }}
{{- $subject := dict "kind" "ServiceAccount" "name" $name "namespace" .Release.Namespace | toJson }}
apiVersion: v1
kind: ServiceAccount
{{ include "holdfast.gatewayMetadata" (list . $name) }}
{{- if .Values.rbac.create }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $role }}
  labels: {{- $labels }}
rules:
- apiGroups: [authentication.k8s.io]
  resources: [tokenreviews]
  verbs: [create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ $role }}
  labels: {{- $labels }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: {{ $role }}}
subjects: [{{ $subject }}]
---
# The permissions that all operations together need. The chart does not bind this role; an administrator does.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $role }}-caller
  labels: {{- $labels }}
rules:
- apiGroups: [holdfast.dev]
  resources: [memoryclusters, users, acls, snapshots, parametergroups, subnetgroups]
  verbs: [get, list, create, patch, delete]
- apiGroups: [""]
  resources: [secrets]
  verbs: [create]
- apiGroups: [events.k8s.io]
  resources: [events]
  verbs: [list]
{{- $accounts := dict }}
{{- range .Values.gateway.callers }}
{{- $_ := set $accounts .namespace (append (default list (get $accounts .namespace)) .serviceAccount) }}
{{- end }}
{{- range $namespace, $names := $accounts }}
{{- if and $.Values.watchNamespaces (not (has $namespace $.Values.watchNamespaces)) }}
{{- fail (printf "gateway.callers names the namespace %s, which is not in watchNamespaces" $namespace) }}
{{- end }}
{{- if not (include "holdfast.namespaceIsGone" (list $ $namespace)) }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $role }}
  namespace: {{ $namespace | quote }}
  labels: {{- $labels }}
rules:
- apiGroups: [""]
  resources: [serviceaccounts]
  resourceNames: {{ uniq $names | toJson }}
  verbs: [impersonate]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $role }}
  namespace: {{ $namespace | quote }}
  labels: {{- $labels }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $role }}}
subjects: [{{ $subject }}]
{{- end }}
{{- end }}
{{- end }}
{{- end }}
