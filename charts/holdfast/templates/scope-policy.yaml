{{- if and .Values.watchNamespaces .Values.rbac.create (include "holdfast.admissionPolicy" .) }}
{{- $name := printf "%s-scope" (include "holdfast.clusterName" .) }}
{{- $operator := printf "system:serviceaccount:%s:%s" .Release.Namespace (include "holdfast.serviceAccountName" .) }}
# Limits the operator's cluster-wide permission to patch these resources to the namespaces that it watches.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $name }}
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups: [holdfast.dev]
      apiVersions: ["*"]
      operations: [UPDATE]
      resources: [memoryclusters, snapshots]
  matchConditions:
  - name: the-operator
    expression: request.userInfo.username == {{ $operator | squote }}
  validations:
  - expression: {{ printf "request.namespace in %s" (toJson .Values.watchNamespaces) | quote }}
    reason: Forbidden
    message: the operator may change resources only in watchNamespaces
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $name }}
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
spec:
  policyName: {{ $name }}
  validationActions: [Deny]
{{- end }}
