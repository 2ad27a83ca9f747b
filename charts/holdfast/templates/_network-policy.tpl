{{/*
The policy types that the chart's pods need rules for, separated by spaces. The argument is a list of root, namespace and
the pods' app.kubernetes.io/name. A policy denies all that it does not allow, so `auto` returns only the types that a
policy for the whole namespace restricts already, and none if an administrator wrote a policy for these pods.
*/}}
{{- define "holdfast.policyTypes" -}}
{{- $root := first . -}}
{{- $create := dig "create" "auto" (default dict $root.Values.networkPolicy) | toString -}}
{{- if eq $create "true" -}}
Egress Ingress
{{- else if and (eq $create "auto") $root.Values.rbac.create -}}
{{- $types := list -}}
{{- $hasOwn := false -}}
{{- $app := last . -}}
{{- range (lookup "networking.k8s.io/v1" "NetworkPolicy" (index . 1) "").items -}}
{{- $selector := default dict .spec.podSelector -}}
{{- if not (or $selector.matchLabels $selector.matchExpressions) -}}
{{- $types = concat $types .spec.policyTypes -}}
{{- else if and (eq (dig "matchLabels" "app.kubernetes.io/name" "" $selector) $app) (ne (dig "labels" "app.kubernetes.io/part-of" "" .metadata) "holdfast") -}}
{{- $hasOwn = true -}}
{{- end -}}
{{- end -}}
{{- if not $hasOwn }}{{ $types | uniq | sortAlpha | join " " }}{{ end -}}
{{- end -}}
{{- end -}}

{{/* The egress rules for DNS and the API server. Values that are reused from an older release lack the key. */}}
{{- define "holdfast.apiServerEgress" -}}
- ports:
  - {port: 53, protocol: UDP}
  - {port: 53, protocol: TCP}
  - {port: 5353, protocol: UDP}
  - {port: 5353, protocol: TCP}
{{- with dig "operatorEgress" list (default dict .Values.networkPolicy) }}
{{ toYaml . }}
{{- else }}
- ports: [{port: 443}, {port: 6443}, {port: 8443}]
{{- end }}
{{- end -}}
