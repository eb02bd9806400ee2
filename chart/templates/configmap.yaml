{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}
{{- if include "leat.fileNames" . | fromJsonArray }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "leat.name" . }}
  labels: {{- include "leat.labels" . | nindent 4 }}
data: {{ include "leat.textFiles" . }}
binaryData: {{ toJson .Values.job.binaryFiles }}
{{- end }}
