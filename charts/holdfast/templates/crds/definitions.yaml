{{- /* take-over.yaml applies the CRDs that another release left behind. */ -}}
{{- if .Values.crds.create }}
{{- range splitList " " (include "holdfast.crds" .) }}
{{- if not (include "holdfast.crdToTakeOver" (list $ .)) }}
---
{{ include "holdfast.crd" (list $ .) }}
{{- end }}
{{- end }}
{{- end }}
