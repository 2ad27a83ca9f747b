{{- $name := include "holdfast.fullname" . }}
{{- if .Values.metrics.service.create }}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-metrics
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
  {{- with .Values.metrics.service.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  selector:
    {{- include "holdfast.selector" . | nindent 4 }}
  ports:
  - name: http-metrics
    port: 8080
    protocol: TCP
    targetPort: http-metrics
{{- end }}
{{- with .Values.metrics.serviceMonitor }}
{{- if .create }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $name }}
  namespace: {{ $.Release.Namespace | quote }}
  labels:
    {{- include "holdfast.labels" $ | nindent 4 }}
    {{- with .labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  selector:
    matchLabels:
      {{- include "holdfast.selector" $ | nindent 6 }}
  endpoints:
  - port: http-metrics
    interval: {{ .interval }}
    # Keeps the namespace label of the cluster that a metric describes, instead of the operator's namespace.
    honorLabels: true
{{- end }}
{{- end }}
{{- with .Values.metrics.podMonitor }}
{{- if .create }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ $name }}-members
  namespace: {{ $.Release.Namespace | quote }}
  labels:
    {{- include "holdfast.labels" $ | nindent 4 }}
    {{- with .labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  namespaceSelector:
    {{- if $.Values.watchNamespaces }}
    matchNames:
      {{- toYaml $.Values.watchNamespaces | nindent 6 }}
    {{- else }}
    any: true
    {{- end }}
  selector:
    matchLabels:
      app.kubernetes.io/name: holdfast
      app.kubernetes.io/managed-by: holdfast-operator
  podMetricsEndpoints:
  - port: http-metrics
    interval: {{ .interval }}
    # Members set their own namespace label.
    honorLabels: true
{{- $monitor := . }}
{{- range $companion := list "archiver" "replicator" }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ $name }}-{{ $companion }}s
  namespace: {{ $.Release.Namespace | quote }}
  labels:
    {{- include "holdfast.labels" $ | nindent 4 }}
    {{- with $monitor.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  namespaceSelector:
    {{- if $.Values.watchNamespaces }}
    matchNames:
      {{- toYaml $.Values.watchNamespaces | nindent 6 }}
    {{- else }}
    any: true
    {{- end }}
  selector:
    matchLabels:
      app.kubernetes.io/name: holdfast-{{ $companion }}
      app.kubernetes.io/managed-by: holdfast-operator
  podMetricsEndpoints:
  - port: http-metrics
    interval: {{ $monitor.interval }}
    # These pods set their own namespace label.
    honorLabels: true
    # The series `up` needs the cluster's name for the alert on a pod that is down.
    relabelings:
    - sourceLabels: [__meta_kubernetes_pod_label_holdfast_dev_{{ $companion }}]
      targetLabel: memorycluster
{{- end }}
{{- end }}
{{- end }}
{{- with .Values.metrics.prometheusRule }}
{{- if .create }}
{{- $alerts := $.Files.Get "files/alerts.yaml" | replace "RELEASE_NAMESPACE" $.Release.Namespace }}
{{- with .runbookUrl }}
{{- $alerts = replace "runbook: docs/ALERTS.md" (printf "runbook_url: %s" .) $alerts }}
{{- end }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  namespace: {{ $.Release.Namespace | quote }}
  labels:
    {{- include "holdfast.labels" $ | nindent 4 }}
    {{- with .labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  groups:
  {{- range (fromYaml $alerts).groups }}
  {{- /* The operator alerts would always fire if the operator is not scraped. */}}
  {{- if or (ne .name "holdfast-operator") $.Values.metrics.serviceMonitor.create }}
  - {{ toYaml . | nindent 4 | trim }}
  {{- end }}
  {{- end }}
{{- end }}
{{- end }}
