{{/*
Not empty if Helm can see that a namespace is missing or being deleted, so that a Role in it would fail the release. The
argument is a list of root and name. `helm template` finds no namespace at all, and a parent chart may be about to
create this one.
*/}}
{{- define "holdfast.namespaceIsGone" -}}
{{- $root := first . -}}
{{- $name := last . -}}
{{- if and $root.Chart.IsRoot $root.Values.rbac.create (ne $name $root.Release.Namespace) (lookup "v1" "Namespace" "" "kube-system") -}}
{{- if ne (dig "status" "phase" "" (lookup "v1" "Namespace" "" $name)) "Active" }}yes{{ end -}}
{{- end -}}
{{- end -}}
