{{- if (.Values.bucket).url }}
{{- $name := include "syncpay.name" . }}
{{- $labels := printf "%s\napp.kubernetes.io/component: bucket" (include "syncpay.labels" .) }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}-bucket
  labels: {{- $labels | nindent 4 }}
spec:
  replicas: 1
  selector:
    matchLabels: {{- $labels | nindent 6 }}
  template:
    metadata:
      labels: {{- $labels | nindent 8 }}
    spec:
      {{- include "syncpay.pod" . | nindent 6 }}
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
          env:
            - name: SYNCPAY_API_KEY
              valueFrom:
                secretKeyRef:
                  name: {{ .Values.backup.secretName | default (printf "%s-backup" $name) }}
                  key: key
            - {name: AWS_SHARED_CREDENTIALS_FILE, value: /bucket/credentials}
            {{- range $key, $value := .Values.bucket.env }}
            - {name: {{ $key | quote }}, value: {{ $value | quote }}}
            {{- end }}
          ports: [{name: metrics, containerPort: 9465}]
          resources: {{ toJson (.Values.bucket.resources | default dict) }}
          volumeMounts:
            - {name: temporary, mountPath: /var/tmp}
            - {name: bucket, mountPath: /bucket, readOnly: true}
            - {name: secret, mountPath: /secret, readOnly: true}
      volumes:
        - {name: temporary, emptyDir: {}}
        - name: bucket
          secret:
            secretName: {{ .Values.bucket.secretName | default (printf "%s-bucket" $name) }}
        - name: secret
          secret:
            secretName: {{ include "syncpay.tlsSecret" . }}
            items: [{key: client-ca.crt, path: client-ca.crt}]
{{- end }}
