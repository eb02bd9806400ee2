{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}
apiVersion: v1
kind: Service
metadata:
  name: {{ include "leat.name" . }}
  labels: {{- include "leat.labels" . | nindent 4 }}
spec:
  clusterIP: None
  # The page of an instance matters most while the instance is not ready.
  publishNotReadyAddresses: true
  selector: {{- include "leat.selector" . | nindent 4 }}
  ports:
    - { name: http, port: {{ .Values.http.port }}, targetPort: http }
