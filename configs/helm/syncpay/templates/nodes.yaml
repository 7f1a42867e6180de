{{- $name := include "syncpay.name" . }}
{{- $domain := include "syncpay.domain" . }}
{{- $restoring := and (.Values.bucket).url (.Values.bucket).restoring }}
{{- $founders := list }}
{{- range until (int .Values.founders) }}
{{- $founders = append $founders (printf "%d=%s-%d.%s:6001" (add1 .) $name . $domain) }}
{{- end }}
{{- $present := dict }}
{{- range until (int .Values.replicas) }}
{{- $number := include "syncpay.number" (list $ .) }}
{{- if hasKey $present $number }}{{ fail (printf "two pods are node %s: give pod %d another in numbers" $number .) }}{{ end }}
{{- if and (ne (int $number) (add1 . | int)) (le (int $number) (int $.Values.founders)) }}
{{- fail (printf "pod %d needs a number that the cluster has never had" .) }}
{{- end }}
{{- $_ := set $present $number (printf "%s=%s-%d.%s:6001" $number $name . $domain) }}
{{- end }}
{{- $wanted := include "syncpay.wantedClaims" . | fromJson }}
{{- $installed := include "syncpay.installedClaims" . | fromJson }}
{{- if and $installed (ne (len $installed) (len $wanted)) }}
{{- fail (printf "archive.enabled changes the claims. First run: kubectl -n %s delete statefulset %s --cascade=orphan" .Release.Namespace $name) }}
{{- end }}
# What each pod is. A container reads it at each start, so a change restarts no other pod.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-pods
  labels: {{- include "syncpay.labels" . | nindent 4 }}
data:
  {{- range until (int .Values.replicas) }}
  {{- $number := include "syncpay.number" (list $ .) }}
  {{- $joins := gt (int $number) (int $.Values.founders) }}
  {{ $name }}-{{ . }}: |
    number={{ $number }} join={{ $joins }} may_found={{ ne (toString $.Values.mayFound) "false" }}
    members={{ ternary (values $present | sortAlpha) $founders $joins | join "," }}
    paused={{ has (toString .) (toStrings ($.Values.paused | default list)) }}
  {{- end }}
---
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
  {{- if eq (.Values.updateStrategy | default "OnDelete") "OnDelete" }}
  updateStrategy: {type: OnDelete, rollingUpdate: null}
  {{- else }}
  updateStrategy: {type: RollingUpdate}
  {{- end }}
  selector:
    matchLabels: {{- include "syncpay.nodeLabels" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "syncpay.nodeLabels" . | nindent 8 }}
      annotations:
        checksum/tls: {{ toJson .Values.tls.files | sha256sum | quote }}
    spec:
      {{- include "syncpay.pod" . | nindent 6 }}
      {{- if and $restoring .Values.bucket.serviceAccountName }}
      serviceAccountName: {{ .Values.bucket.serviceAccountName | quote }}
      {{- end }}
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
              . /pods/$POD
              node=node$number
              for end in .crt .key -http.crt -http.key; do
                install -m 400 /secret/$node$end /etc/syncpay/tls/node$end
              done
              install -m 400 /secret/peer-ca.crt /secret/client-ca.crt /etc/syncpay/tls
              [ ! -e /secret/operator.hash ] || install -m 400 /secret/operator.hash /etc/syncpay/tls
          env:
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
          volumeMounts:
            - {name: pods, mountPath: /pods, readOnly: true}
            - {name: secret, mountPath: /secret, readOnly: true}
            - {name: tls, mountPath: /etc/syncpay/tls}
      containers:
        - name: syncpayd
          {{- include "syncpay.container" . | nindent 10 }}
          command:
            - sh
            - -ec
            - |
              trap exit TERM
              while . /pods/$POD && $paused; do sleep 1; done
              export SYNCPAY_CLUSTER_MAY_FOUND=${SYNCPAY_CLUSTER_MAY_FOUND:-$may_found}
              export SYNCPAY_CLUSTER_FIRST_KEY=${SYNCPAY_CLUSTER_FIRST_KEY:-$(cat /etc/syncpay/tls/operator.hash 2>/dev/null || true)}
              # Flags for one start, such as --vouch-for-log.
              once=$(cat /var/lib/syncpay/once 2>/dev/null || true)
              rm -f /var/lib/syncpay/once
              exec syncpayd --config /etc/syncpay/syncpayd.json --set node.id=$number \
                --set cluster.members=$members --set cluster.join=$join $once
          env:
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            {{- if $restoring }}
            - {name: BUCKET, value: {{ .Values.bucket.url | quote }}}
            {{- include "syncpay.bucketEnv" . | nindent 12 }}
            {{- end }}
            {{- $tls := "/etc/syncpay/tls/" }}
            {{- $settings := dict "cluster.name" .Values.clusterName "cluster.bind_host" "0.0.0.0" "cluster.first_rules" "strict" "http.authentication" "required" }}
            {{- range $key, $file := dict "peer.certificate" "node.crt" "peer.key" "node.key" "peer.ca" "peer-ca.crt" "http.certificate" "node-http.crt" "http.key" "node-http.key" }}
            {{- $_ := set $settings $key (print $tls $file) }}
            {{- end }}
            {{- if $wanted.archive }}
            {{- $_ := set $settings "archive.directory" "/var/lib/syncpay-archive/segments" }}
            {{- end }}
            {{- range $key, $value := mergeOverwrite $settings .Values.settings }}
            - name: SYNCPAY_{{ $key | replace "." "_" | upper }}
              value: {{ ternary (int64 $value) $value (kindIs "float64" $value) | quote }}
            {{- end }}
          ports:
            - {name: https, containerPort: 5001}
            - {name: peer, containerPort: 6001}
          # A node answers /livez also while it reads its log. A paused pod does not, and must stay.
          startupProbe:
            httpGet: {path: /livez, port: https, scheme: HTTPS}
            periodSeconds: 2
            failureThreshold: 1000000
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
            {{- if $wanted.archive }}
            - {name: archive, mountPath: /var/lib/syncpay-archive}
            {{- end }}
            - {name: pods, mountPath: /pods, readOnly: true}
            - {name: tls, mountPath: /etc/syncpay/tls, readOnly: true}
            {{- if $restoring }}
            - {name: bucket, mountPath: /bucket, readOnly: true}
            {{- end }}
      volumes:
        {{- if $restoring }}
        {{- include "syncpay.bucketVolume" . | nindent 8 }}
        {{- end }}
        - name: pods
          configMap: {name: {{ $name }}-pods}
        - name: secret
          secret: {secretName: {{ include "syncpay.tlsSecret" . }}, defaultMode: 288}
        - name: tls
          emptyDir: {medium: Memory}
  volumeClaimTemplates:
    {{- range $claim := list "data" "archive" }}
    {{- with get $wanted $claim }}
    - metadata: {name: {{ $claim }}}
      spec: {{ get $installed $claim | default (include "syncpay.claim" . | fromYaml) | toJson }}
    {{- end }}
    {{- end }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  labels: {{- include "syncpay.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  {{- if semverCompare ">=1.27.0-0" .Capabilities.KubeVersion.Version }}
  unhealthyPodEvictionPolicy: AlwaysAllow
  {{- end }}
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
