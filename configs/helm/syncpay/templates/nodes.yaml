{{- $name := include "syncpay.name" . }}
{{- $domain := include "syncpay.domain" . }}
{{- $founders := list }}
{{- range until (int .Values.founders) }}
{{- $founders = append $founders (printf "%d=%s-%d.%s:6001" (add1 .) $name . $domain) }}
{{- end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{- include "syncpay.nodeLabels" . | nindent 4 }}
spec:
  serviceName: {{ $name }}-peers
  replicas: {{ .Values.replicas }}
  # No node is ready before a majority runs.
  podManagementPolicy: Parallel
  minReadySeconds: 10
  selector:
    matchLabels: {{- include "syncpay.nodeLabels" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "syncpay.nodeLabels" . | nindent 8 }}
      annotations:
        checksum/tls: {{ toJson .Values.tls.files | sha256sum | quote }}
    spec:
      {{- include "syncpay.pod" . | nindent 6 }}
      terminationGracePeriodSeconds: 90
      {{- if not .Values.shareHosts }}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {{- include "syncpay.nodeLabels" . | nindent 18 }}
      {{- end }}
      initContainers:
        # Only this container sees the keys of all nodes.
        - name: certificates
          {{- include "syncpay.container" . | nindent 10 }}
          command:
            - sh
            - -ec
            - |
              node=node$(( ${POD##*-} + 1 ))
              for end in .crt .key -http.crt -http.key; do
                install -m 400 /secret/$node$end /etc/syncpay/tls/node$end
              done
              install -m 400 /secret/peer-ca.crt /secret/client-ca.crt /etc/syncpay/tls
          env:
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
          volumeMounts:
            - {name: secret, mountPath: /secret, readOnly: true}
            - {name: tls, mountPath: /etc/syncpay/tls}
      containers:
        - name: syncpayd
          {{- include "syncpay.container" . | nindent 10 }}
          command:
            - sh
            - -ec
            - |
              number=$(( ${POD##*-} + 1 )) members={{ join "," $founders }} join=false
              if [ $number -gt {{ .Values.founders }} ]; then
                members=$members,$number=$POD.{{ $domain }}:6001 join=true
              fi
              # Flags for one start, such as --vouch-for-log.
              once=$(cat /var/lib/syncpay/once 2>/dev/null || true)
              rm -f /var/lib/syncpay/once
              exec syncpayd --config /etc/syncpay/syncpayd.json --set node.id=$number \
                --set cluster.members=$members --set cluster.join=$join $once
          env:
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            {{- $tls := "/etc/syncpay/tls/" }}
            {{- $settings := dict "cluster.name" .Values.clusterName "cluster.bind_host" "0.0.0.0" "http.authentication" "required" }}
            {{- range $key, $file := dict "peer.certificate" "node.crt" "peer.key" "node.key" "peer.ca" "peer-ca.crt" "http.certificate" "node-http.crt" "http.key" "node-http.key" }}
            {{- $_ := set $settings $key (print $tls $file) }}
            {{- end }}
            {{- range $key, $value := mergeOverwrite $settings .Values.settings }}
            - name: SYNCPAY_{{ $key | replace "." "_" | upper }}
              value: {{ ternary (int64 $value) $value (kindIs "float64" $value) | quote }}
            {{- end }}
          ports:
            - {name: https, containerPort: 5001}
            - {name: peer, containerPort: 6001}
          # A node listens only after it has read its log: it gets an hour for that.
          startupProbe:
            httpGet: {path: /livez, port: https, scheme: HTTPS}
            periodSeconds: 2
            failureThreshold: 1800
          livenessProbe:
            httpGet: {path: /livez, port: https, scheme: HTTPS}
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: https, scheme: HTTPS}
            periodSeconds: 2
            timeoutSeconds: 2
          resources: {{ toJson .Values.resources }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/syncpay}
            - {name: tls, mountPath: /etc/syncpay/tls, readOnly: true}
      volumes:
        - name: secret
          secret: {secretName: {{ include "syncpay.tlsSecret" . }}, defaultMode: 288}
        - name: tls
          emptyDir: {medium: Memory}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {{- include "syncpay.claim" .Values.storage | nindent 8 }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  labels: {{- include "syncpay.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "syncpay.nodeLabels" . | nindent 6 }}
{{- with .Values.tls.files }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "syncpay.tlsSecret" $ }}
  labels: {{- include "syncpay.labels" $ | nindent 4 }}
stringData: {{ toJson . }}
{{- end }}
