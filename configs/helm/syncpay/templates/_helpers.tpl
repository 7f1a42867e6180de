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
