{{- if (.Values.bucket).url }}
{{- $name := include "syncpay.name" . }}
{{- $labels := printf "%s\napp.kubernetes.io/component: bucket" (include "syncpay.labels" .) }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}-bucket
  labels: {{- $labels | nindent 4 }}
spec:
  replicas: {{ if .Values.bucket.restoring }}0{{ else }}1{{ end }}
  selector:
    matchLabels: {{- $labels | nindent 6 }}
  template:
    metadata:
      labels: {{- $labels | nindent 8 }}
      annotations: {prometheus.io/scrape: "true", prometheus.io/port: "9465"}
    spec:
      {{- include "syncpay.pod" . | nindent 6 }}
      {{- with .Values.bucket.serviceAccountName }}
      serviceAccountName: {{ . | quote }}
      {{- end }}
      containers:
        - name: bucket
          {{- include "syncpay.container" . | nindent 10 }}
          command:
            - syncpay
            - backup
            - --follow
            - {{ .Values.bucket.url | quote }}
            - --metrics=0.0.0.0:9465
            - --ca=/secret/client-ca.crt
            {{- range until (int .Values.replicas) }}
            - --node=https://{{ $name }}-{{ . }}.{{ include "syncpay.domain" $ }}:5001
            {{- end }}
            {{- range .Values.bucket.flags }}
            - {{ . | quote }}
            {{- end }}
          env:
            - name: SYNCPAY_API_KEY
              valueFrom:
                secretKeyRef:
                  name: {{ .Values.backup.secretName | default (printf "%s-backup" $name) }}
                  key: key
            {{- include "syncpay.bucketEnv" . | nindent 12 }}
          ports: [{name: metrics, containerPort: 9465}]
          resources: {{ toJson (.Values.bucket.resources | default dict) }}
          volumeMounts:
            - {name: temporary, mountPath: /var/tmp}
            - {name: bucket, mountPath: /bucket, readOnly: true}
            - {name: secret, mountPath: /secret, readOnly: true}
      volumes:
        - {name: temporary, emptyDir: {}}
        {{- include "syncpay.bucketVolume" . | nindent 8 }}
        - name: secret
          secret:
            secretName: {{ include "syncpay.tlsSecret" . }}
            items: [{key: client-ca.crt, path: client-ca.crt}]
---
# For Prometheus. An uploader that fails at its start stays a target, so that the alert fires.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-bucket
  labels: {{- $labels | nindent 4 }}
spec:
  publishNotReadyAddresses: true
  selector: {{- $labels | nindent 4 }}
  ports: [{name: metrics, port: 9465}]
{{- if .Capabilities.APIVersions.Has "monitoring.coreos.com/v1" }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $name }}-bucket
  labels: {{ merge (fromYaml $labels) (.Values.bucket.monitorLabels | default dict) | toJson }}
spec:
  selector:
    matchLabels: {{- $labels | nindent 6 }}
  endpoints: [{port: metrics}]
{{- end }}
{{- end }}
