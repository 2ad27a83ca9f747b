{{- $name := include "holdfast.gateway" . }}
{{- if $name }}
{{- $gateway := .Values.gateway }}
{{- $tables := dict "nodeTypes" (default dict .Values.nodeTypes) "subnets" (default dict .Values.subnets) "securityGroupIds" (default dict .Values.securityGroups | keys | sortAlpha) }}
apiVersion: apps/v1
kind: Deployment
{{ include "holdfast.gatewayMetadata" (list . $name) }}
spec:
  replicas: {{ default 2 $gateway.replicas }}
  revisionHistoryLimit: 3
  selector:
    matchLabels:
      {{- include "holdfast.gatewaySelector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- merge (include "holdfast.gatewayLabels" . | fromYaml) (default dict .Values.podLabels) | toYaml | nindent 8 }}
      annotations:
        {{- merge (dict "kubectl.kubernetes.io/default-container" "gateway") (default dict .Values.podAnnotations) | toYaml | nindent 8 }}
    spec:
      serviceAccountName: {{ $name }}
      automountServiceAccountToken: true
      enableServiceLinks: false
      {{- range $field, $value := pick .Values "imagePullSecrets" "priorityClassName" "nodeSelector" "tolerations" }}
      {{- if $value }}
      {{ $field }}: {{ toJson $value }}
      {{- end }}
      {{- end }}
      topologySpreadConstraints:
      - maxSkew: 1
        topologyKey: kubernetes.io/hostname
        whenUnsatisfiable: ScheduleAnyway
        labelSelector:
          matchLabels:
            {{- include "holdfast.gatewaySelector" . | nindent 12 }}
      securityContext:
        {{- include "holdfast.podSecurityContext" . | nindent 8 }}
      containers:
      - name: gateway
        image: {{ include "holdfast.image" . }}
        imagePullPolicy: {{ .Values.image.pullPolicy }}
        args:
        - --max-old-space-size=128
        - --max-semi-space-size=4
        - /holdfast/dist/gateway/main.js
        - --cluster-domain={{ .Values.clusterDomain }}
        - {{ printf "--tables=%s" (toJson $tables) | quote }}
        - {{ printf "--backups=%s" (default dict .Values.backups | toJson) | quote }}
        - --reclaim-policy={{ default "Delete" $gateway.reclaimPolicy }}
        - --requests-per-second={{ default 20 $gateway.requestsPerSecond | int }}
        - --log-level={{ .Values.logLevel }}
        ports:
        - name: https
          containerPort: 8443
        livenessProbe:
          httpGet: {path: /livez, port: https, scheme: HTTPS}
          periodSeconds: 10
          timeoutSeconds: 5
          failureThreshold: 6
        readinessProbe:
          tcpSocket: {port: https}
          initialDelaySeconds: 2
          periodSeconds: 2
          timeoutSeconds: 5
        resources:
          {{- default dict $gateway.resources | toYaml | nindent 10 }}
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities:
            drop: [ALL]
        volumeMounts:
        - {name: tls, mountPath: /etc/holdfast/tls, readOnly: true}
        - {name: session, mountPath: /etc/holdfast/session, readOnly: true}
        {{- range $index, $caller := $gateway.callers }}
        {{- if .keySecretName }}
        - {name: key-{{ $index }}, mountPath: /etc/holdfast/keys/{{ .namespace }}/{{ .serviceAccount }}, readOnly: true}
        {{- end }}
        {{- end }}
      volumes:
      - name: tls
        secret: {secretName: {{ default (printf "%s.tls" $name) $gateway.tlsSecretName | quote }}}
      - name: session
        secret: {secretName: {{ default (printf "%s.session" $name) $gateway.sessionSecretName | quote }}}
      {{- range $index, $caller := $gateway.callers }}
      {{- if .keySecretName }}
      # The volume is optional, so that deleting the Secret revokes the key.
      - name: key-{{ $index }}
        secret: {secretName: {{ .keySecretName | quote }}, optional: true}
      {{- end }}
      {{- end }}
{{- end }}
