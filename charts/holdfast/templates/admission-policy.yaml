{{- if include "holdfast.admissionPolicy" . }}
{{- $name := include "holdfast.clusterName" . }}
{{- $operator := printf "system:serviceaccount:%s:%s" .Release.Namespace (include "holdfast.serviceAccountName" .) }}
# Refuses to delete a protected MemoryCluster, and any deletion that would remove the members before the final snapshot.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $name }}-clusters
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups: [holdfast.dev]
      apiVersions: ["*"]
      operations: [DELETE]
      resources: [memoryclusters]
  validations:
  - expression: "!oldObject.?spec.?deletionProtection.orValue(false)"
    reason: Forbidden
    messageExpression: >-
      'MemoryCluster ' + oldObject.metadata.name + ' has deletion protection: set spec.deletionProtection to false first'
  - expression: >-
      !('holdfast.dev/final-snapshot' in oldObject.metadata.?finalizers.orValue([])) ||
      !has(request.options.propagationPolicy) || request.options.propagationPolicy == 'Background'
    reason: Forbidden
    messageExpression: >-
      'MemoryCluster ' + oldObject.metadata.name + ' needs its members for the final snapshot: ' +
      'delete it with --cascade=background, or clear spec.finalSnapshotName first'
  - expression: >-
      oldObject.?spec.?finalSnapshotName.orValue('') == '' || has(oldObject.metadata.deletionTimestamp) ||
      'holdfast.dev/final-snapshot' in oldObject.metadata.?finalizers.orValue([])
    reason: Forbidden
    messageExpression: >-
      'the operator has not yet seen spec.finalSnapshotName of MemoryCluster ' + oldObject.metadata.name +
      ', so the deletion would skip the final snapshot: try again, or clear the field first'
---
# The next two policies run once for each MemoryCluster in the request's namespace. They ignore errors: otherwise a
# missing CRD would block the deletion of every namespace.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $name }}-claims
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
spec:
  failurePolicy: Ignore
  paramKind: {apiVersion: holdfast.dev/v1alpha1, kind: MemoryCluster}
  matchConstraints:
    # Retired claims belong to members that were removed or rebuilt.
    objectSelector:
      matchExpressions:
      - {key: holdfast.dev/cluster, operator: Exists}
      - {key: holdfast.dev/retired, operator: DoesNotExist}
    resourceRules:
    - apiGroups: [""]
      apiVersions: [v1]
      operations: [DELETE]
      resources: [persistentvolumeclaims]
  matchConditions:
  # The operator deletes claims when it removes members.
  - name: not-the-operator
    expression: request.userInfo.username != {{ $operator | squote }}
  variables:
  - name: clusterId
    expression: oldObject.metadata.?annotations[?'holdfast.dev/cluster-id'].orValue('')
  # Claims that an earlier cluster of this name left behind are not protected, unless this cluster adopts them.
  - name: holdsItsData
    expression: >-
      oldObject.metadata.labels['holdfast.dev/cluster'] == params.metadata.name && variables.clusterId != '' &&
      variables.clusterId in [params.?status.?clusterId.orValue(''), params.?spec.?storage.?adoptClusterId.orValue('')]
  validations:
  - expression: "!(params.?spec.?deletionProtection.orValue(false) && variables.holdsItsData)"
    reason: Forbidden
    messageExpression: >-
      'the claim holds data of MemoryCluster ' + params.metadata.name +
      ', which has deletion protection: set spec.deletionProtection to false first'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $name }}-namespaces
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
spec:
  failurePolicy: Ignore
  paramKind: {apiVersion: holdfast.dev/v1alpha1, kind: MemoryCluster}
  matchConstraints:
    resourceRules:
    - apiGroups: [""]
      apiVersions: [v1]
      operations: [DELETE]
      resources: [namespaces]
  validations:
  - expression: "!params.?spec.?deletionProtection.orValue(false)"
    reason: Forbidden
    messageExpression: >-
      'the namespace contains MemoryCluster ' + params.metadata.name +
      ', which has deletion protection: set spec.deletionProtection to false first'
  # Kubernetes starts no backup job in a namespace that is being deleted.
  - expression: params.?spec.?finalSnapshotName.orValue('') == ''
    reason: Forbidden
    messageExpression: >-
      'the namespace contains MemoryCluster ' + params.metadata.name +
      ', which asks for a final snapshot: delete the cluster first, or clear spec.finalSnapshotName'
{{- range list "clusters" "claims" "namespaces" }}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $name }}-{{ . }}
  labels:
    {{- include "holdfast.labels" $ | nindent 4 }}
spec:
  policyName: {{ $name }}-{{ . }}
  validationActions: [Deny]
  {{- if ne . "clusters" }}
  paramRef:
    selector: {}
    parameterNotFoundAction: Allow
  {{- end }}
  {{- with $.Values.watchNamespaces }}
  matchResources:
    namespaceSelector:
      matchExpressions:
      - {key: kubernetes.io/metadata.name, operator: In, values: {{ toJson . }}}
  {{- end }}
{{- end }}
{{- end }}
