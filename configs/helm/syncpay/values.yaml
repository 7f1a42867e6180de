# The image of configs/docker/Dockerfile, in a registry of yours. An empty tag means appVersion.
image: {repository: syncpay, tag: "", pullPolicy: IfNotPresent, pullSecrets: []}

# Pod N is node N+1. The first `founders` pods start the cluster: never change that number. Further
# pods wait for `syncpay members add`.
replicas: 3
founders: 3
# As given to `syncpay pki init --cluster`.
clusterName: syncpay
clusterDomain: cluster.local

tls:
  # A secret with peer-ca.crt, client-ca.crt, and for each node nodeN.crt, nodeN.key, nodeN-http.crt
  # and nodeN-http.key. Empty: the chart's name with "-tls".
  secretName: ""
  # The contents of these files by their names, if the chart is to make the secret.
  files: {}

# Further settings of all nodes, such as time.servers: ntp.example.net
settings: {}

storage: {size: 100Gi, className: ""}
resources:
  requests: {cpu: "1", memory: 2Gi}
# Whether two nodes may run on one host.
shareHosts: false
nodeSelector: {}
tolerations: []

backup:
  enabled: true
  schedule: "17 * * * *"
  # A secret whose entry "key" is an API key with the role backup. Empty: the chart's name with "-backup".
  secretName: ""
  storage: {size: 100Gi, className: ""}
