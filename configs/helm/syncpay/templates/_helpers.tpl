{{/* Kubernetes allows 52 characters for a StatefulSet and for a CronJob, which adds "-backup". */}}
{{- define "syncpay.name" -}}
{{- $name := ternary .Release.Name (printf "%s-syncpay" .Release.Name) (contains "syncpay" .Release.Name) -}}
{{- if gt (len $name) 45 -}}
{{- printf "%s-%s" (trunc 38 $name | trimSuffix "-") (sha256sum $name | trunc 6) -}}
{{- else -}}
{{- $name -}}
{{- end -}}
{{- end -}}

{{/* The domain of the pods' names. */}}
{{- define "syncpay.domain" -}}
{{ include "syncpay.name" . }}-peers.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end -}}

{{- define "syncpay.labels" -}}
app.kubernetes.io/name: syncpay
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{- define "syncpay.nodeLabels" -}}
{{ include "syncpay.labels" . }}
app.kubernetes.io/component: node
{{- end -}}

{{- define "syncpay.tlsSecret" -}}
{{ .Values.tls.secretName | default (printf "%s-tls" (include "syncpay.name" .)) }}
{{- end -}}

{{- define "syncpay.metricsSecret" -}}
{{ (.Values.metrics).secretName | default (printf "%s-metrics" (include "syncpay.name" .)) }}
{{- end -}}

{{- define "syncpay.pod" -}}
automountServiceAccountToken: false
enableServiceLinks: false
imagePullSecrets: {{ toJson .Values.image.pullSecrets }}
nodeSelector: {{ toJson .Values.nodeSelector }}
tolerations: {{ toJson .Values.tolerations }}
securityContext:
  runAsNonRoot: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
{{- end -}}

{{- define "syncpay.container" -}}
image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end -}}

{{/* Takes a value like .Values.storage. */}}
{{- define "syncpay.claim" -}}
accessModes: [ReadWriteOnce]
resources: {requests: {storage: {{ .size | quote }}}}
{{- with .className }}
storageClassName: {{ . | quote }}
{{- end }}
{{- end -}}

{{/* The node number of a pod. Takes the list of the root context and the pod's ordinal. */}}
{{- define "syncpay.number" -}}
{{- $ordinal := index . 1 -}}
{{- get ((index . 0).Values.numbers | default dict) (toString $ordinal) | default (add1 $ordinal) | int -}}
{{- end -}}

{{/* The claim templates of the StatefulSet that is installed, by name. They cannot be changed. */}}
{{- define "syncpay.installedClaims" -}}
{{- $claims := dict -}}
{{- $installed := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "syncpay.name" .) -}}
{{- range dig "spec" "volumeClaimTemplates" list $installed -}}
{{- $_ := set $claims .metadata.name .spec -}}
{{- end -}}
{{- toJson $claims -}}
{{- end -}}

{{/* The claims that the values ask for, by name. */}}
{{- define "syncpay.wantedClaims" -}}
{{- $claims := dict "data" .Values.storage -}}
{{- if (.Values.archive).enabled }}{{ $_ := set $claims "archive" .Values.archive }}{{ end -}}
{{- toJson $claims -}}
{{- end -}}

{{/* A pod that has the backup's volume. Takes the list of the root context and the command. */}}
{{- define "syncpay.backupHolder" -}}
{{- $root := index . 0 -}}
{{ include "syncpay.pod" $root }}
restartPolicy: Never
terminationGracePeriodSeconds: 1
containers:
  - name: holder
    {{- include "syncpay.container" $root | nindent 4 }}
    command: {{ toJson (index . 1) }}
    volumeMounts: [{name: backups, mountPath: /backups}]
volumes:
  - name: backups
    persistentVolumeClaim: {claimName: {{ include "syncpay.name" $root }}-backup}
{{- end -}}

{{/* What a container needs to reach the bucket: variables, a volume, and perhaps an identity. */}}
{{- define "syncpay.bucketEnv" -}}
- {name: AWS_SHARED_CREDENTIALS_FILE, value: /bucket/credentials}
{{- range $key, $value := .Values.bucket.env }}
- {name: {{ $key | quote }}, value: {{ $value | quote }}}
{{- end }}
{{- end -}}

{{- define "syncpay.bucketVolume" -}}
- name: bucket
  secret:
    secretName: {{ .Values.bucket.secretName | default (printf "%s-bucket" (include "syncpay.name" .)) }}
    optional: {{ not (empty .Values.bucket.serviceAccountName) }}
{{- end -}}
