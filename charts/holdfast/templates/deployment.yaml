{{- $name := include "holdfast.fullname" . }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
spec:
  replicas: {{ .Values.replicas }}
  revisionHistoryLimit: 3
  selector:
    matchLabels:
      {{- include "holdfast.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- merge (include "holdfast.labels" . | fromYaml) (default dict .Values.podLabels) | toYaml | nindent 8 }}
      annotations:
        {{- merge (dict "kubectl.kubernetes.io/default-container" "operator") (default dict .Values.podAnnotations) (dict "cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes" "temporary") | toYaml | nindent 8 }}
    spec:
      serviceAccountName: {{ include "holdfast.serviceAccountName" . }}
      automountServiceAccountToken: true
      enableServiceLinks: false
      terminationGracePeriodSeconds: 30
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ . }}
      {{- end }}
      securityContext:
        {{- include "holdfast.podSecurityContext" . | nindent 8 }}
      containers:
      - name: operator
        image: {{ include "holdfast.image" . }}
        imagePullPolicy: {{ .Values.image.pullPolicy }}
        args:
        - --max-old-space-size={{ include "holdfast.heapMib" . }}
        - --max-semi-space-size=4
        - /holdfast/dist/operator/main.js
        - --image={{ include "holdfast.image" . }}
        - --watch-namespaces={{ join "," .Values.watchNamespaces }}
        - --leader-election-namespace=$(POD_NAMESPACE)
        - --leader-election-name={{ $name }}
        - --metrics-port=8080
        - --cluster-domain={{ .Values.clusterDomain }}
        - {{ printf "--node-types=%s" (toJson .Values.nodeTypes) | quote }}
        - --run-as-user={{ include "holdfast.runAsUser" . }}
        - --gone-node-seconds={{ int .Values.goneNodeSeconds }}
        {{- with .Values.subnets }}
        - {{ printf "--subnets=%s" (toJson .) | quote }}
        {{- end }}
        {{- with .Values.securityGroups }}
        - {{ printf "--security-groups=%s" (toJson .) | quote }}
        {{- end }}
        {{- with .Values.backups }}
        - {{ printf "--backups=%s" (toJson .) | quote }}
        {{- end }}
        {{- with dig "backupEgress" list (default dict .Values.networkPolicy) }}
        - {{ printf "--backup-egress=%s" (toJson .) | quote }}
        {{- end }}
        {{- $tokens := default dict .Values.tokenLogin }}
        {{- with $tokens.issuer }}
        - {{ printf "--token-issuer=%s" . | quote }}
        {{- end }}
        {{- with $tokens.jwksUrl }}
        - {{ printf "--token-jwks-url=%s" . | quote }}
        {{- end }}
        {{- with $tokens.jwks }}
        - {{ printf "--token-jwks=%s" (toJson .) | quote }}
        {{- end }}
        {{- if include "holdfast.admissionPolicy" . }}
        - --admission-policy
        {{- end }}
        - --log-level={{ .Values.logLevel }}
        env:
        - name: POD_NAME
          valueFrom:
            fieldRef:
              fieldPath: metadata.name
        - name: POD_NAMESPACE
          valueFrom:
            fieldRef:
              fieldPath: metadata.namespace
        ports:
        - name: http-metrics
          containerPort: 8080
        startupProbe:
          # Waits until the process is ready. An HTTP probe would create a Warning Event for each early failure.
          exec:
            command:
            - node
            - -e
            - >-
              const { argv: [, port, seconds], exit } = process;
              let code = 1;
              setTimeout(() => exit(code), seconds * 1000);
              const again = () => setTimeout(ask, 200);
              const ask = () => http.get({ host: '127.0.0.1', port, path: '/readyz' }, (answer) => {
              if (answer.statusCode === 200) exit(0);
              code = 0; answer.resume(); again();
              }).on('error', again);
              ask();
            - "8080"
            - "60"
          periodSeconds: 1
          timeoutSeconds: 90
          failureThreshold: 3
        livenessProbe:
          httpGet: {path: /livez, port: http-metrics}
          periodSeconds: 10
          timeoutSeconds: 5
          failureThreshold: 3
        readinessProbe:
          httpGet: {path: /readyz, port: http-metrics}
          periodSeconds: 1
          timeoutSeconds: 5
          failureThreshold: 15
        resources:
          {{- toYaml .Values.resources | nindent 10 }}
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities:
            drop: [ALL]
        volumeMounts:
        - name: temporary
          mountPath: /tmp
        - name: test-token
          mountPath: /var/run/secrets/holdfast
          readOnly: true
      volumes:
      # The operator tests the keys for token login with this token, which grants no access.
      - name: test-token
        projected:
          sources:
          - serviceAccountToken: {audience: holdfast.dev/token-test, expirationSeconds: 600, path: token}
      - name: temporary
        emptyDir:
          sizeLimit: 64Mi
      {{- with .Values.nodeSelector }}
      nodeSelector:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      affinity:
        {{- if .Values.affinity }}
        {{- toYaml .Values.affinity | nindent 8 }}
        {{- else }}
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - weight: 100
            podAffinityTerm:
              topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  {{- include "holdfast.selector" . | nindent 18 }}
        {{- end }}
{{- if gt (int .Values.replicas) 1 }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "holdfast.selector" . | nindent 6 }}
{{- end }}
