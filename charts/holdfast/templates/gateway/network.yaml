{{- $name := include "holdfast.gateway" . }}
{{- if $name }}
apiVersion: v1
kind: Service
{{ include "holdfast.gatewayMetadata" (list . $name) }}
spec:
  selector:
    {{- include "holdfast.gatewaySelector" . | nindent 4 }}
  ports:
  - {name: https, port: 443, targetPort: https}
{{- with include "holdfast.policyTypes" (list . .Release.Namespace "holdfast-gateway") }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
{{ include "holdfast.gatewayMetadata" (list $ (printf "%s.gateway" (include "holdfast.fullname" $))) }}
spec:
  podSelector:
    matchLabels:
      {{- include "holdfast.gatewaySelector" $ | nindent 6 }}
  policyTypes: {{ splitList " " . | toJson }}
  {{- if contains "Ingress" . }}
  ingress:
  - ports: [{port: 8443}]
  {{- end }}
  {{- if contains "Egress" . }}
  egress:
  {{- include "holdfast.apiServerEgress" $ | nindent 2 }}
  - ports: [{port: 9121}]
    to:
    - namespaceSelector: {}
      podSelector:
        matchExpressions:
        - {key: holdfast.dev/cluster, operator: Exists}
  {{- end }}
{{- end }}
{{- end }}
