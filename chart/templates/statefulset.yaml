{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}
{{- if toJson .Values | contains "\u0085" }}
{{- fail "A value has the character U+0085, which Kubernetes would read as a line break. Put such a file into job.binaryFiles." }}
{{- end }}
{{- $scheme := ternary "https" "http" .Values.http.tls }}
{{- $annotations := dict "checksum/job" (toJson .Values.job | sha256sum) }}
{{- if .Values.monitoring.annotations }}
{{- $annotations = dict "prometheus.io/scrape" "true" "prometheus.io/port" (toString .Values.http.port) "prometheus.io/scheme" $scheme | merge $annotations }}
{{- end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "leat.name" . }}
  labels: {{- include "leat.labels" . | nindent 4 }}
spec:
  serviceName: {{ include "leat.name" . }}
  {{- if not .Values.autoscaling.enabled }}
  replicas: {{ .Values.replicas }}
  {{- end }}
  # A first pod that started alone would restore all tasks, on a volume that is sized for its share.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "leat.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "leat.selector" . | nindent 8 }}
      annotations: {{ merge dict .Values.podAnnotations $annotations | toJson }}
    spec:
      {{- include "leat.pod" . | nindent 6 }}
      terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds }}
      {{- with .Values.spread.keys }}
      topologySpreadConstraints:
        {{- range . }}
        - topologyKey: {{ toJson . }}
          maxSkew: 1
          whenUnsatisfiable: {{ ternary "DoNotSchedule" "ScheduleAnyway" $.Values.spread.required }}
          labelSelector:
            matchLabels: {{- include "leat.selector" $ | nindent 14 }}
        {{- end }}
      {{- end }}
      containers:
        - name: leat
          command:
            - topology
            - run
            - /etc/leat/{{ .Values.job.name }}
            {{- include "leat.options" . | nindent 12 }}
            - --set
            - instance=$(LEAT_POD)
            - --set
            - state.directory=/var/lib/leat/state
            - --http
            - "*:{{ .Values.http.port }}"
          ports:
            - { name: http, containerPort: {{ .Values.http.port }} }
          readinessProbe:
            httpGet: { path: /ready, port: http, scheme: {{ upper $scheme }} }
            periodSeconds: 5
            timeoutSeconds: 5
          # A restore or an outage of the broker does not fail this probe, so the pod needs no startupProbe.
          livenessProbe:
            httpGet: { path: /live, port: http, scheme: {{ upper $scheme }} }
            periodSeconds: 30
            timeoutSeconds: 10
          {{- include "leat.container" . | nindent 10 }}
            - { name: state, mountPath: /var/lib/leat }
  volumeClaimTemplates:
    - metadata: { name: state }
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.volume.storageClass }}
        storageClassName: {{ toJson . }}
        {{- end }}
        resources:
          requests: { storage: {{ toJson .Values.volume.size }} }
