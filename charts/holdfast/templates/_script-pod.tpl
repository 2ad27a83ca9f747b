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
    requests: {cpu: 10m, memory: 64Mi}
    limits: {memory: 128Mi}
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
