# The pods' names. Nodes must find each other before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "syncpay.name" . }}-peers
  labels: {{- include "syncpay.nodeLabels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "syncpay.nodeLabels" . | nindent 4 }}
  ports:
    - {name: https, port: 5001}
    - {name: peer, port: 6001}
---
# For clients: the nodes that take payments.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "syncpay.name" . }}
  labels: {{- include "syncpay.labels" . | nindent 4 }}
spec:
  selector: {{- include "syncpay.nodeLabels" . | nindent 4 }}
  ports:
    - {name: https, port: 5001}
{{- if .Capabilities.APIVersions.Has "monitoring.coreos.com/v1" }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "syncpay.name" . }}
  labels: {{ merge (include "syncpay.nodeLabels" . | fromYaml) ((.Values.metrics).monitorLabels | default dict) | toJson }}
spec:
  selector:
    matchLabels: {{- include "syncpay.nodeLabels" . | nindent 6 }}
  endpoints:
    - port: https
      scheme: https
      authorization:
        credentials: {name: {{ include "syncpay.metricsSecret" . }}, key: key}
      tlsConfig:
        serverName: {{ include "syncpay.name" . }}.{{ .Release.Namespace }}.svc
        ca:
          secret: {name: {{ include "syncpay.tlsSecret" . }}, key: client-ca.crt}
{{- end }}
