{{/*
Not empty if the CRD exists and Helm's ownership labels and annotations do not name this release. The argument is a list
of root and name. Without a connection to Kubernetes (`helm template`), it is always empty.
*/}}
{{- define "holdfast.crdToTakeOver" -}}
{{- $root := first . -}}
{{- with lookup "apiextensions.k8s.io/v1" "CustomResourceDefinition" "" (last .) -}}
{{- $marks := merge (dict) (default dict .metadata.annotations) (default dict .metadata.labels) -}}
{{- $ours := and
  (eq (toString (get $marks "meta.helm.sh/release-name")) $root.Release.Name)
  (eq (toString (get $marks "meta.helm.sh/release-namespace")) $root.Release.Namespace)
  (eq (toString (get $marks "app.kubernetes.io/managed-by")) "Helm") -}}
{{- if not $ours }}yes{{ end -}}
{{- end -}}
{{- end -}}

{{/* Ends with the annotations, so that more can follow. */}}
{{- define "holdfast.takeOverHook" -}}
labels:
  {{- include "holdfast.labels" . | nindent 2 }}
annotations:
  helm.sh/hook: pre-install,pre-upgrade
  helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
{{- end -}}
