{{/* The metadata of a script's pod. The argument is a list of the root and the value of app.kubernetes.io/name. */}}
{{- define "holdfast.scriptPodMetadata" -}}
{{- $root := first . -}}
{{- $jobs := default dict $root.Values.jobs -}}
{{- $own := dict "app.kubernetes.io/name" (last .) "app.kubernetes.io/instance" $root.Release.Name -}}
labels:
  {{- merge $own (default dict $jobs.podLabels) | toYaml | nindent 2 }}
{{- with $jobs.podAnnotations }}
annotations:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end -}}

{{/*
The pod spec for a script that calls the API server. The argument is a dict with root, name (of the ServiceAccount and
of the ConfigMap that holds the script), script and env.
*/}}
{{- define "holdfast.scriptPod" -}}
{{- $root := .root -}}
restartPolicy: Never
serviceAccountName: {{ .name }}
automountServiceAccountToken: true
enableServiceLinks: false
{{- with $root.Values.imagePullSecrets }}
imagePullSecrets:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- with $root.Values.nodeSelector }}
nodeSelector:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- with $root.Values.tolerations }}
tolerations:
  {{- toYaml . | nindent 2 }}
{{- end }}
securityContext:
  {{- include "holdfast.podSecurityContext" $root | nindent 2 }}
containers:
- name: script
  image: {{ include "holdfast.image" $root }}
  imagePullPolicy: {{ $root.Values.image.pullPolicy }}
  args: [/script/{{ .script }}]
  env:
  {{- range $name, $value := .env }}
  - name: {{ $name }}
    value: {{ $value | quote }}
  {{- end }}
  - name: NODE_EXTRA_CA_CERTS
    value: /var/run/secrets/kubernetes.io/serviceaccount/ca.crt
  resources:
    {{- /* Values that are reused from an older release lack the key. */}}
    {{- toYaml (dig "resources" $root.Values.resources (default dict $root.Values.jobs)) | nindent 4 }}
  securityContext:
    allowPrivilegeEscalation: false
    readOnlyRootFilesystem: true
    capabilities:
      drop: [ALL]
  volumeMounts:
  - name: script
    mountPath: /script
    readOnly: true
volumes:
- name: script
  configMap:
    name: {{ .name }}
{{- end -}}
