{{/* The base name of the operator's objects. It contains the release name, so that two releases can coexist. */}}
{{- define "holdfast.fullname" -}}
{{- $name := .Release.Name -}}
{{- with .Values.nameOverride -}}
{{- if not (contains . $name) }}{{ $name = printf "%s-%s" $name . }}{{ end -}}
{{- end -}}
{{- default $name .Values.fullnameOverride | trunc 50 | trimSuffix "-" -}}
{{- end -}}

{{/* The names of cluster-wide objects also include the namespace. */}}
{{- define "holdfast.clusterName" -}}
{{- printf "%s-%s" .Release.Namespace (include "holdfast.fullname" .) -}}
{{- end -}}

{{- define "holdfast.selector" -}}
app.kubernetes.io/name: holdfast-operator
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{- define "holdfast.labels" -}}
{{- $own := dict
  "app.kubernetes.io/version" (include "holdfast.labelValue" .Chart.AppVersion)
  "app.kubernetes.io/component" "operator"
  "app.kubernetes.io/part-of" "holdfast"
  "app.kubernetes.io/managed-by" .Release.Service
  "helm.sh/chart" (include "holdfast.labelValue" (printf "%s-%s" .Chart.Name .Chart.Version)) -}}
{{- merge $own (include "holdfast.selector" . | fromYaml) (default dict .Values.commonLabels) | toYaml -}}
{{- end -}}

{{/* Makes a version a valid label value. Flux, for example, appends +COMMIT to the chart's version. */}}
{{- define "holdfast.labelValue" -}}
{{- . | replace "+" "_" | trunc 63 | trimAll "-_." -}}
{{- end -}}

{{- define "holdfast.serviceAccountName" -}}
{{- if .Values.serviceAccount.create -}}
{{- default (include "holdfast.fullname" .) .Values.serviceAccount.name -}}
{{- else -}}
{{- default "default" .Values.serviceAccount.name -}}
{{- end -}}
{{- end -}}

{{- define "holdfast.image" -}}
{{- printf "%s:%s" .Values.image.repository (default .Chart.AppVersion .Values.image.tag) -}}
{{- with .Values.image.digest }}@{{ . }}{{ end -}}
{{- end -}}

{{/* The limit of the operator's JavaScript heap in MiB: five eighths of its memory limit, or 2 GiB without one. */}}
{{- define "holdfast.heapMib" -}}
{{- with ((.Values.resources).limits).memory -}}
{{- $unit := regexFind "[kKMGT]i?$" (toString .) -}}
{{- $bytes := dict "" 1 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "Ki" 1024 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 -}}
{{- divf (mulf (trimSuffix $unit (toString .)) (get $bytes $unit) 0.625) 1048576 | int64 -}}
{{- else -}}
2048
{{- end -}}
{{- end -}}

{{/* The user ID that pods run as, or none. */}}
{{- define "holdfast.runAsUser" -}}
{{- $user := default "auto" .Values.runAsUser -}}
{{- if ne (toString $user) "auto" -}}
{{- if kindIs "string" $user }}{{ $user }}{{ else }}{{ int64 $user }}{{ end -}}
{{- else if .Capabilities.APIVersions.Has "security.openshift.io/v1" -}}
none
{{- else -}}
1000
{{- end -}}
{{- end -}}

{{- define "holdfast.podSecurityContext" -}}
{{- $user := include "holdfast.runAsUser" . -}}
runAsNonRoot: true
{{- if ne $user "none" }}
runAsUser: {{ $user }}
runAsGroup: {{ $user }}
{{- end }}
seccompProfile:
  type: RuntimeDefault
{{- end -}}

{{/* The operator's permissions in each watched namespace. Secrets are never listed or watched. */}}
{{- define "holdfast.namespacedRules" -}}
- apiGroups: [holdfast.dev]
  resources: [memoryclusters, users, acls, snapshots, parametergroups, subnetgroups]
  verbs: [get, list, watch]
# For automatic and final snapshots.
- apiGroups: [holdfast.dev]
  resources: [snapshots]
  verbs: [create, delete]
# For finalizers, and for setting spec.verify on automatic snapshots.
- apiGroups: [holdfast.dev]
  resources: [memoryclusters, snapshots]
  verbs: [patch]
- apiGroups: [holdfast.dev]
  resources: [memoryclusters/status, users/status, acls/status, snapshots/status, parametergroups/status, subnetgroups/status]
  verbs: [get, patch]
# For owner references that block deletion, if the API server enforces this permission.
- apiGroups: [holdfast.dev]
  resources: [memoryclusters/finalizers, snapshots/finalizers]
  verbs: [update]
- apiGroups: [""]
  resources: [secrets]
  verbs: [get, create, patch, delete]
- apiGroups: [""]
  resources: [configmaps, services, serviceaccounts, persistentvolumeclaims]
  verbs: [get, list, watch, create, patch, delete]
# The operator creates only placeholder pods, which show that a changed member can be scheduled.
- apiGroups: [""]
  resources: [pods]
  verbs: [get, list, watch, create, patch, delete]
- apiGroups: [""]
  resources: [pods/eviction]
  verbs: [create]
# For backup jobs. The operator reads their progress and errors from their logs.
- apiGroups: [batch]
  resources: [jobs]
  verbs: [get, create, delete]
- apiGroups: [""]
  resources: [pods/log]
  verbs: [get]
- apiGroups: [apps]
  resources: [statefulsets]
  verbs: [get, list, watch, create, patch, delete]
# For the archivers of spec.pointInTimeRecovery and the replicators of spec.follow.
- apiGroups: [apps]
  resources: [deployments]
  verbs: [get, create, patch, delete]
- apiGroups: [policy]
  resources: [poddisruptionbudgets]
  verbs: [get, list, watch, create, patch, delete]
- apiGroups: [networking.k8s.io]
  resources: [networkpolicies]
  verbs: [get, list, watch, create, patch, delete]
# For tls.issuerRef. These rules need no CRDs.
- apiGroups: [cert-manager.io]
  resources: [certificates]
  verbs: [get, create, patch, delete]
- apiGroups: [cert-manager.io]
  resources: [issuers]
  verbs: [get]
- apiGroups: [events.k8s.io]
  resources: [events]
  verbs: [list, create, patch]
{{- end -}}

{{/* The namespace of the cluster that `helm test` uses. */}}
{{- define "holdfast.testNamespace" -}}
{{- if .Values.test.namespace -}}
{{- .Values.test.namespace -}}
{{- else if .Values.watchNamespaces -}}
{{- $existing := list -}}
{{- range .Values.watchNamespaces -}}
{{- if not (include "holdfast.namespaceIsGone" (list $ .)) }}{{ $existing = append $existing . }}{{ end -}}
{{- end -}}
{{- first (default .Values.watchNamespaces $existing) -}}
{{- else -}}
{{- .Release.Namespace -}}
{{- end -}}
{{- end -}}

{{- define "holdfast.testCluster" -}}
{{- default (printf "%s-test" (include "holdfast.fullname" . | trunc 30 | trimSuffix "-")) .Values.test.cluster -}}
{{- end -}}

{{/* Not empty if the chart installs the admission policy. Values that are reused from an older release lack the key. */}}
{{- define "holdfast.admissionPolicy" -}}
{{- $create := dig "create" "auto" (default dict .Values.admissionPolicy) | toString -}}
{{- if or (eq $create "true") (and (eq $create "auto") .Values.rbac.create (.Capabilities.APIVersions.Has "admissionregistration.k8s.io/v1")) -}}
true
{{- end -}}
{{- end -}}
