{{/* The name of the gateway's objects, or empty if it is disabled. Values that are reused from an older release lack the key. */}}
{{- define "holdfast.gateway" -}}
{{- if (default dict .Values.gateway).enabled }}{{ include "holdfast.fullname" . }}-gateway{{ end -}}
{{- end -}}

{{- define "holdfast.gatewaySelector" -}}
app.kubernetes.io/name: holdfast-gateway
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{- define "holdfast.gatewayLabels" -}}
{{- merge (include "holdfast.gatewaySelector" . | fromYaml) (dict "app.kubernetes.io/component" "gateway") (include "holdfast.labels" . | fromYaml) | toYaml -}}
{{- end -}}

{{/* The metadata of an object in the release namespace. The argument is a list of root and name. */}}
{{- define "holdfast.gatewayMetadata" -}}
metadata:
  name: {{ last . }}
  namespace: {{ (first .).Release.Namespace | quote }}
  labels:
    {{- include "holdfast.gatewayLabels" (first .) | nindent 4 }}
{{- end -}}
