# Three nodes with TLS between them, and Prometheus: docker compose -f configs/docker/compose.yaml up
# The API has no authentication, so its ports are published on this host's loopback interface only.
name: syncpay

x-node: &node
  image: syncpay
  pull_policy: never
  restart: unless-stopped
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  stop_grace_period: 90s
  depends_on: {certificates: {condition: service_completed_successfully}}

x-settings: &settings
  SYNCPAY_CLUSTER_MEMBERS: 1=node1:6001,2=node2:6001,3=node3:6001
  # After the first start: echo MAY_FOUND=false > configs/docker/.env
  SYNCPAY_CLUSTER_MAY_FOUND: ${MAY_FOUND:-true}
  SYNCPAY_CLUSTER_BIND_HOST: 0.0.0.0
  SYNCPAY_PEER_CERTIFICATE: /etc/syncpay/tls/node.crt
  SYNCPAY_PEER_KEY: /etc/syncpay/tls/node.key
  SYNCPAY_PEER_CA: /etc/syncpay/tls/peer-ca.crt

services:
  # Makes the authority once, and new certificates at each "up". A node gets only its own key.
  certificates:
    image: syncpay
    build: {context: ../.., dockerfile: configs/docker/Dockerfile}
    user: "0:0"
    network_mode: none
    healthcheck: {disable: true}
    volumes: ["authority:/authority", "tls1:/tls1", "tls2:/tls2", "tls3:/tls3"]
    command:
      - sh
      - -ec
      - |
        cd /authority
        [ -e peer-ca.crt ] || syncpay pki init .
        rm -f node*
        for n in 1 2 3; do
          syncpay pki issue . $$n
          install -o 10001 -m 400 node$$n.key /tls$$n/node.key
          install -m 444 node$$n.crt /tls$$n/node.crt
          install -m 444 peer-ca.crt /tls$$n
        done
  node1:
    <<: *node
    environment: {<<: *settings, SYNCPAY_NODE_ID: 1, SYNCPAY_HTTP_ADVERTISE: "127.0.0.1:5001"}
    ports: ["127.0.0.1:5001:5001"]
    volumes: ["data1:/var/lib/syncpay", "tls1:/etc/syncpay/tls:ro"]
  node2:
    <<: *node
    environment: {<<: *settings, SYNCPAY_NODE_ID: 2, SYNCPAY_HTTP_ADVERTISE: "127.0.0.1:5002"}
    ports: ["127.0.0.1:5002:5001"]
    volumes: ["data2:/var/lib/syncpay", "tls2:/etc/syncpay/tls:ro"]
  node3:
    <<: *node
    environment: {<<: *settings, SYNCPAY_NODE_ID: 3, SYNCPAY_HTTP_ADVERTISE: "127.0.0.1:5003"}
    ports: ["127.0.0.1:5003:5001"]
    volumes: ["data3:/var/lib/syncpay", "tls3:/etc/syncpay/tls:ro"]
  prometheus:
    image: docker.io/prom/prometheus:v2.53.0
    restart: unless-stopped
    ports: ["127.0.0.1:9090:9090"]
    volumes:
      - ./prometheus.yml:/etc/prometheus/prometheus.yml:ro
      - ../prometheus/alerts.yml:/etc/prometheus/alerts.yml:ro
      - prometheus:/prometheus

volumes: {authority: {}, tls1: {}, tls2: {}, tls3: {}, data1: {}, data2: {}, data3: {}, prometheus: {}}
