{{/* The names of the CRDs, separated by spaces. */}}
{{- define "holdfast.crds" -}}
{{- $names := list -}}
{{- range $path, $_ := .Files.Glob "files/crds/*.yaml" -}}
{{- $plural := base $path | trimPrefix "holdfast.dev_" | trimSuffix ".yaml" -}}
{{- $names = append $names (printf "%s.holdfast.dev" $plural) -}}
{{- end -}}
{{- join " " $names -}}
{{- end -}}

{{/*
One CRD. The argument is a list of root and name. The CRD survives an uninstall and pruning, because deleting it would
delete every database.
*/}}
{{- define "holdfast.crd" -}}
{{- $root := first . -}}
{{- $text := $root.Files.Get (printf "files/crds/holdfast.dev_%s.yaml" (trimSuffix ".holdfast.dev" (last .))) -}}
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: {{ last . }}
  labels:
    {{- include "holdfast.labels" $root | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
    meta.helm.sh/release-name: {{ $root.Release.Name }}
    meta.helm.sh/release-namespace: {{ $root.Release.Namespace }}
spec:{{ splitList "\nspec:" $text | last | trimSuffix "\n" }}
{{- end -}}
