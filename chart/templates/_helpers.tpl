{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}

{{/* All templates write a user's text with toJson. JSON is YAML, and no text can end its own string there. */}}

{{- define "leat.name" -}}
{{- if not (regexMatch "^[a-z][a-z0-9-]{0,44}$" .Release.Name) -}}
{{- fail "Choose a release name of at most 45 letters, digits and hyphens that begins with a letter: it also names a Service and a CronJob." -}}
{{- end -}}
{{ .Release.Name | toJson }}
{{- end }}

{{- define "leat.labels" -}}
app.kubernetes.io/name: leat
app.kubernetes.io/instance: {{ include "leat.name" . }}
{{- end }}

{{/* The labels of the instances, which the pods of the backup lack. */}}
{{- define "leat.selector" -}}
{{ include "leat.labels" . }}
app.kubernetes.io/component: instance
{{- end }}

{{/* An argument or a variable of a container. Kubernetes would replace $(NAME) in it, and reads $$ as $. */}}
{{- define "leat.literal" -}}
{{ . | replace "$" "$$" | toJson }}
{{- end }}

{{/* The text files of the ConfigMap, as a JSON object. */}}
{{- define "leat.textFiles" -}}
{{- $files := deepCopy .Values.job.files -}}
{{- if .Values.job.text }}{{ $_ := set $files .Values.job.name .Values.job.text }}{{ end -}}
{{ toJson $files }}
{{- end }}

{{/* The names of all its files, as a JSON list. */}}
{{- define "leat.fileNames" -}}
{{ keys (include "leat.textFiles" . | fromJson) .Values.job.binaryFiles | sortAlpha | toJson }}
{{- end }}

{{/* The options that `run` and `export` share. With the embedded broker, each pod would have topics of its own. */}}
{{- define "leat.options" -}}
{{- range $path, $value := .Values.job.set -}}
- --set
- {{ printf "%s=%s" $path (kindIs "string" $value | ternary $value (toJson $value)) | include "leat.literal" }}
{{ end -}}
- --set
- broker.kind=kafka
{{- end }}

{{/* Whoever may read pods or ConfigMaps could read these values. A password is a text or number after its name, or part of an address. A variable is none. */}}
{{- define "leat.refusePasswords" -}}
{{- $password := `(?i)password["']?\s*[:=]\s*["'][^"'${]|password"\s*:\s*\d|[ ?&"']password=\w|://[^/@\s"']*:[^/@\s"'$][^/@\s"']*@` -}}
{{- $texts := dict "job.text" (.Values.job.text | default "") "job.set" (toRawJson .Values.job.set) "env" (toRawJson .Values.env) -}}
{{- range $name, $text := .Values.job.files -}}
{{- $_ := set $texts (printf "job.files.%s" $name) $text -}}
{{- end -}}
{{- range $name, $encoded := .Values.job.binaryFiles -}}
{{- $_ := set $texts (printf "job.binaryFiles.%s" $name) (b64dec $encoded) -}}
{{- end -}}
{{- range $place, $text := $texts -}}
{{- if and $.Values.refusePasswords (regexMatch $password (regexReplaceAllLiteral `\$\{[^}]*\}` $text "$")) -}}
{{- fail (printf "`%s` has a password. Put it into a Secret, list that in `envSecrets`, and write {\"env\": \"KEY\"} in its place. If it only looks like one, set `refusePasswords` to false." $place) -}}
{{- end -}}
{{- end -}}
{{- end }}

{{/* What the pods of the instances and of the backup share. It ends with the list of volumes, so a pod can add one. */}}
{{- define "leat.pod" -}}
{{- include "leat.refusePasswords" . -}}
{{- with .Values.serviceAccount -}}
serviceAccountName: {{ toJson . }}
{{ end -}}
automountServiceAccountToken: false
enableServiceLinks: false
{{- with .Values.imagePullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ toJson . }}
  {{- end }}
{{- end }}
nodeSelector: {{ toJson .Values.nodeSelector }}
tolerations: {{ toJson .Values.tolerations }}
securityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  # Otherwise each start would open the files of the state to the group.
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }
volumes:
  - name: tmp
    emptyDir: {}
  {{- if include "leat.fileNames" . | fromJsonArray }}
  - name: job
    configMap: { name: {{ include "leat.name" . }} }
  {{- end }}
  {{- range $index, $name := .Values.secrets }}
  - name: secret-{{ $index }}
    secret: { secretName: {{ toJson $name }}, defaultMode: 288 } # 0440
  {{- end }}
{{- end }}

{{/* What their containers share. It ends with the list of mounts. */}}
{{- define "leat.container" -}}
image: {{ required "Set `image` to an image of Leat. Containerfile builds one." .Values.image | toJson }}
imagePullPolicy: {{ .Values.imagePullPolicy }}
resources: {{ toJson .Values.resources }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }
terminationMessagePolicy: FallbackToLogsOnError
env:
  - name: LEAT_POD
    valueFrom: { fieldRef: { fieldPath: metadata.name } }
  {{- range $name, $value := .Values.env }}
  - name: {{ toJson $name }}
    value: {{ include "leat.literal" $value }}
  {{- end }}
{{- with .Values.envSecrets }}
envFrom:
  {{- range . }}
  - secretRef: { name: {{ toJson . }} }
  {{- end }}
{{- end }}
volumeMounts:
  - { name: tmp, mountPath: /tmp }
  {{- /* A mount for each file leaves the image's other files visible, and an upgrade changes no file of a running container. */}}
  {{- range include "leat.fileNames" . | fromJsonArray }}
  - { name: job, mountPath: {{ printf "/etc/leat/%s" . | toJson }}, subPath: {{ toJson . }}, readOnly: true }
  {{- end }}
  {{- range $index, $name := .Values.secrets }}
  - { name: secret-{{ $index }}, mountPath: {{ printf "/etc/leat-secrets/%s" $name | toJson }}, readOnly: true }
  {{- end }}
{{- end }}
