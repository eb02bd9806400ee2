{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}
{{- if .Values.monitoring.alerts }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "leat.name" . }}
  labels: {{ merge (include "leat.labels" . | fromYaml) .Values.monitoring.labels | toJson }}
spec: {{- .Files.Get "leat.rules.yml" | required "The chart lacks leat.rules.yml. Copy it with `cp -rL`, since that file is a link." | nindent 2 }}
{{- end }}
