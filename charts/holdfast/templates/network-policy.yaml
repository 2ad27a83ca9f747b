{{- $name := include "holdfast.fullname" . }}
{{- with include "holdfast.policyTypes" (list . .Release.Namespace "holdfast-operator") }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  # A cluster's policy has the name of the cluster, which cannot contain a dot.
  name: {{ $name }}.operator
  namespace: {{ $.Release.Namespace | quote }}
  labels:
    {{- include "holdfast.labels" $ | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- include "holdfast.selector" $ | nindent 6 }}
  policyTypes: {{ splitList " " . | toJson }}
  {{- if contains "Ingress" . }}
  ingress:
  - ports: [{port: 8080}]
  {{- end }}
  {{- if contains "Egress" . }}
  egress:
  {{- include "holdfast.apiServerEgress" $ | nindent 2 }}
  - ports: [{port: 9443}]
    to:
    - namespaceSelector: {}
      podSelector:
        matchExpressions:
        - {key: holdfast.dev/cluster, operator: Exists}
  - ports: [{port: 9121}]
    to:
    - namespaceSelector: {}
      podSelector:
        matchExpressions:
        - {key: holdfast.dev/archiver, operator: Exists}
    - namespaceSelector: {}
      podSelector:
        matchExpressions:
        - {key: holdfast.dev/replicator, operator: Exists}
  {{- end }}
{{- end }}
