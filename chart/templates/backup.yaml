{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}
{{- if .Values.backup.enabled }}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ printf "%s-backup" .Release.Name | toJson }}
  labels: {{- include "leat.labels" . | nindent 4 }}
spec:
  schedule: {{ toJson .Values.backup.schedule }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 2
      template:
        metadata:
          labels: {{- include "leat.labels" . | nindent 12 }}
          annotations: {{ toJson .Values.podAnnotations }}
        spec:
          restartPolicy: Never
          {{- include "leat.pod" . | nindent 10 }}
            - name: backups
              persistentVolumeClaim:
                claimName: {{ required "Set `backup.claim` to the name of a PersistentVolumeClaim for the backups." .Values.backup.claim | toJson }}
          containers:
            - name: export
              command:
                - sh
                - -euc
                - |
                  file=$1 folder=$2 keep=$3
                  shift 3
                  mkdir -p "$folder"
                  rm -rf "$folder/unfinished"
                  topology export "$file" "$folder/unfinished" --live "$@"
                  mv "$folder/unfinished" "$folder/backup-$$(date -u +%Y%m%dT%H%M%SZ)"
                  printf '%s\0' "$folder"/backup-* | head -z -n "-$keep" | xargs -0 rm -rf
                - leat-backup
                - /etc/leat/{{ .Values.job.name }}
                - /var/lib/leat-backups/{{ .Release.Name }}
                - {{ toJson .Values.backup.keep | quote }}
                {{- include "leat.options" . | nindent 16 }}
              {{- include "leat.container" . | nindent 14 }}
                - { name: backups, mountPath: /var/lib/leat-backups }
{{- end }}
