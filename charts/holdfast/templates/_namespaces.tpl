{{/*
Not empty if Helm can see that a namespace is missing or being deleted, so that an object in it would fail the release.
The argument is a list of root and name. `helm template` finds no namespace at all, and a parent chart may be about to
create this one. Without rbac.create, the installer may lack the permission to read namespaces.
*/}}
{{- define "holdfast.namespaceIsGone" -}}
{{- $root := first . -}}
{{- $name := last . -}}
{{- if and $root.Chart.IsRoot $root.Values.rbac.create (ne $name $root.Release.Namespace) (lookup "v1" "Namespace" "" "kube-system") -}}
{{- if ne (dig "status" "phase" "" (lookup "v1" "Namespace" "" $name)) "Active" }}yes{{ end -}}
{{- end -}}
{{- end -}}

{{/* The namespaces of the gateway's callers, each once, as a JSON list. */}}
{{- define "holdfast.callerNamespaces" -}}
{{- $names := list -}}
{{- if include "holdfast.gateway" . -}}
{{- range .Values.gateway.callers }}{{ $names = append $names .namespace }}{{ end -}}
{{- end -}}
{{- uniq $names | toJson -}}
{{- end -}}
