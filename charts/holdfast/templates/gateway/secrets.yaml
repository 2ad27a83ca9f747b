{{- /* Generates the gateway's certificate and session key once. An upgrade keeps the existing values. */}}
{{- $name := include "holdfast.gateway" . }}
{{- if $name }}
{{- if not .Values.gateway.tlsSecretName }}
{{- $secret := printf "%s.tls" $name }}
{{- $data := (lookup "v1" "Secret" .Release.Namespace $secret).data }}
{{- if not $data }}
{{- $host := printf "%s.%s" $name .Release.Namespace }}
{{- $names := list $name $host (printf "%s.svc" $host) (printf "%s.svc.%s" $host .Values.clusterDomain) "localhost" }}
{{- $ca := genCA "Holdfast gateway CA" 3650 }}
{{- $pair := genSignedCert $name (list "127.0.0.1") $names 3650 $ca }}
{{- $data = dict "ca.crt" (b64enc $ca.Cert) "tls.crt" (b64enc $pair.Cert) "tls.key" (b64enc $pair.Key) }}
{{- end }}
---
apiVersion: v1
kind: Secret
type: kubernetes.io/tls
{{ include "holdfast.gatewayMetadata" (list . $secret) }}
data:
  {{- toYaml $data | nindent 2 }}
{{- range prepend (include "holdfast.callerNamespaces" . | fromJsonArray) .Release.Namespace | uniq }}
{{- if not (include "holdfast.namespaceIsGone" (list $ .)) }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}.ca
  namespace: {{ . | quote }}
  labels:
    {{- include "holdfast.gatewayLabels" $ | nindent 4 }}
data:
  ca.crt: {{ get $data "ca.crt" | b64dec | quote }}
{{- end }}
{{- end }}
{{- end }}
{{- if not .Values.gateway.sessionSecretName }}
{{- $secret := printf "%s.session" $name }}
---
apiVersion: v1
kind: Secret
{{ include "holdfast.gatewayMetadata" (list . $secret) }}
data:
  session-key: {{ lookup "v1" "Secret" .Release.Namespace $secret | dig "data" "session-key" (randAlphaNum 48 | b64enc) }}
{{- end }}
{{- end }}
