# The pods' names. Nodes must find each other before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "syncpay.name" . }}-peers
  labels: {{- include "syncpay.labels" . | nindent 4 }}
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
