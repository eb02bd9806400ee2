{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}
{{- if .Values.monitoring.podMonitor }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ include "leat.name" . }}
  labels: {{ merge (include "leat.labels" . | fromYaml) .Values.monitoring.labels | toJson }}
spec:
  # The alerts expect the scrape job `leat`, which is the value of this label.
  jobLabel: app.kubernetes.io/name
  selector:
    matchLabels: {{- include "leat.selector" . | nindent 6 }}
  podMetricsEndpoints:
    - port: http
      scheme: {{ ternary "https" "http" .Values.http.tls }}
      {{- with .Values.monitoring.tlsConfig }}
      tlsConfig: {{ toJson . }}
      {{- end }}
{{- end }}
