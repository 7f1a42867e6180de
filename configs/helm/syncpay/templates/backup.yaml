{{- if .Values.backup.enabled }}
{{- $name := include "syncpay.name" . }}
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ $name }}-backup
  labels: {{- include "syncpay.labels" . | nindent 4 }}
  annotations: {helm.sh/resource-policy: keep}
spec: {{- include "syncpay.claim" .Values.backup.storage | nindent 2 }}
---
# Where volumes bind only for a pod, `helm --wait` would wait until the first backup.
{{- $holder := include "syncpay.backupHolder" (list . (list "true")) }}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-bind-{{ sha256sum $holder | trunc 6 }}
  labels: {{- include "syncpay.labels" . | nindent 4 }}
spec:
  template:
    spec: {{- $holder | nindent 6 }}
{{- if .Values.backup.open }}
---
apiVersion: v1
kind: Pod
metadata:
  name: {{ $name }}-backup
  labels: {{- include "syncpay.labels" . | nindent 4 }}
spec: {{- include "syncpay.backupHolder" (list . (list "sleep" "infinity")) | nindent 2 }}
{{- end }}
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ $name }}-backup
  labels: {{- include "syncpay.labels" . | nindent 4 }}
spec:
  schedule: {{ .Values.backup.schedule | quote }}
  concurrencyPolicy: Forbid
  suspend: {{ .Values.backup.open | default false }}
  jobTemplate:
    spec:
      backoffLimit: 2
      template:
        metadata:
          labels: {{- include "syncpay.labels" . | nindent 12 }}
        spec:
          {{- include "syncpay.pod" . | nindent 10 }}
          restartPolicy: Never
          containers:
            - name: backup
              {{- include "syncpay.container" . | nindent 14 }}
              command:
                - syncpay
                - backup
                - --incremental
                - /backups/hourly
                - --timeout=60
                - --ca=/secret/client-ca.crt
                {{- range until (int .Values.replicas) }}
                - --node=https://{{ $name }}-{{ . }}.{{ include "syncpay.domain" $ }}:5001
                {{- end }}
              env:
                - name: SYNCPAY_API_KEY
                  valueFrom:
                    secretKeyRef:
                      name: {{ .Values.backup.secretName | default (printf "%s-backup" $name) }}
                      key: key
              volumeMounts:
                - {name: backups, mountPath: /backups}
                - {name: secret, mountPath: /secret, readOnly: true}
          volumes:
            - name: backups
              persistentVolumeClaim: {claimName: {{ $name }}-backup}
            - name: secret
              secret:
                secretName: {{ include "syncpay.tlsSecret" . }}
                items: [{key: client-ca.crt, path: client-ca.crt}]
{{- end }}
