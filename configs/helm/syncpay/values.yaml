# The image of configs/docker/Dockerfile, in a registry of yours. An empty tag means appVersion.
image: {repository: syncpay, tag: "", pullPolicy: IfNotPresent, pullSecrets: []}

# The first `founders` pods start the cluster: never change that number. Further pods wait for
# `syncpay members add`.
replicas: 3
founders: 3
# Set it to false once the cluster runs. The loss of all volumes then starts no second ledger.
mayFound: true
# Pod N is node N+1, unless it has another number here. After the loss of pod 2: {"2": 4}.
numbers: {}
# These pods start no node, so that `kubectl exec` can work on their volumes: [0, 1, 2].
paused: []
# With OnDelete, you restart the pods after a change, as the notes show. RollingUpdate may stop a
# healthy pod while another is down.
updateStrategy: OnDelete
# As given to `syncpay cluster init`.
clusterName: syncpay
clusterDomain: cluster.local

tls:
  # A secret with peer-ca.crt, client-ca.crt, and for each node nodeN.crt, nodeN.key, nodeN-http.crt
  # and nodeN-http.key. With operator.hash, a new ledger gets its first API key.
  # Empty: the chart's name with "-tls".
  secretName: ""
  # The contents of these files by their names, if the chart is to make the secret.
  files: {}

# Further settings of all nodes, such as time.servers: ntp.example.net
settings: {}

# Kubernetes cannot change the claims of a StatefulSet. After a new size, follow the notes.
storage: {size: 100Gi, className: ""}
# A second volume for each node, to which the rule archive.after_days moves old segments.
archive: {enabled: false, size: 1Ti, className: ""}
resources:
  requests: {cpu: "1", memory: 2Gi}
# Whether two nodes may run on one host.
shareHosts: false
nodeSelector: {}
tolerations: []

# With the Prometheus Operator, the chart has a ServiceMonitor for the nodes.
metrics:
  # A secret whose entry "key" is an API key with the role metrics. Empty: the chart's name with "-metrics".
  secretName: ""
  # Labels by which your Prometheus Operator selects a ServiceMonitor.
  monitorLabels: {}

backup:
  enabled: true
  schedule: "17 * * * *"
  # Whether a pod holds the backup's volume for `kubectl exec`. No backup is made meanwhile.
  open: false
  # A secret whose entry "key" is an API key with the role backup. Empty: the chart's name with "-backup".
  secretName: ""
  storage: {size: 100Gi, className: ""}

# A deployment that keeps a backup in a bucket, seconds behind. It uses the API key of `backup`.
bucket:
  # s3://BUCKET/PREFIX. Empty: there is none.
  url: ""
  # A secret whose entry "credentials" is a credentials file of AWS. A new one needs no restart.
  # Empty: the chart's name with "-bucket".
  secretName: ""
  # Such as AWS_REGION and AWS_ENDPOINT_URL. The secret's entries are files in /bucket.
  env: {}
  # A service account that gets a web identity token, as on EKS. The secret is then optional.
  serviceAccountName: ""
  # Further options of syncpay backup, such as --sse=aws:kms.
  flags: []
  # Stops the uploader, and gives the bucket's credentials to the nodes' pods that start meanwhile.
  restoring: false
  # Labels by which your Prometheus Operator selects a ServiceMonitor.
  monitorLabels: {}
  resources:
    requests: {cpu: 100m, memory: 128Mi}
