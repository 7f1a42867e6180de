# Three nodes with TLS and required authentication, and Prometheus. In the root of the repository:
#   syncpay cluster init configs/docker/syncpay --host node1 --host node2 --host node3 --service 127.0.0.1
#   docker compose -f configs/docker/compose.yaml up
name: syncpay

x-node: &node
  image: syncpay
  pull_policy: never
  restart: unless-stopped
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  stop_grace_period: 90s
  depends_on: {settings: {condition: service_completed_successfully}}

x-settings: &settings
  SYNCPAY_NODE_DATA_DIRECTORY: /var/lib/syncpay/data
  SYNCPAY_LOG_FORMAT: json
  # After the first start: echo MAY_FOUND=false > configs/docker/.env
  SYNCPAY_CLUSTER_MAY_FOUND: ${MAY_FOUND:-true}

x-task: &task
  image: syncpay
  user: "0:0"
  network_mode: none
  healthcheck: {disable: true}

x-given: &given {type: bind, read_only: true, bind: {create_host_path: false}}

services:
  # Copies each node's files into a volume that only this node reads.
  settings:
    <<: *task
    build: {context: ../.., dockerfile: configs/docker/Dockerfile}
    volumes:
      - {<<: *given, source: ./syncpay/node1, target: /given/1}
      - {<<: *given, source: ./syncpay/node2, target: /given/2}
      - {<<: *given, source: ./syncpay/node3, target: /given/3}
      - {<<: *given, source: ./syncpay/operator/client-ca.crt, target: /given/client-ca.crt}
      - settings1:/settings1
      - settings2:/settings2
      - settings3:/settings3
      - monitor:/monitor
    command:
      - sh
      - -ec
      - |
        for n in 1 2 3; do install -o 10001 -m 400 /given/$$n/* /settings$$n; done
        install -m 444 /given/client-ca.crt /monitor
  # Creates the key with which Prometheus reads the metrics, once.
  monitor-key:
    <<: *task
    pull_policy: never
    depends_on: {node1: {condition: service_healthy}}
    environment: {SYNCPAY_NODES: "unix:/var/lib/syncpay/admin.sock"}
    volumes: ["data1:/var/lib/syncpay", "monitor:/monitor"]
    command:
      - sh
      - -ec
      - |
        [ ! -s /monitor/key ] || exit 0
        syncpay access set prometheus metrics --timeout 60
        install -o 65534 -m 400 /dev/null /monitor/key
        syncpay keys create prometheus --timeout 60 > /monitor/key
  node1:
    <<: *node
    environment: {<<: *settings, SYNCPAY_HTTP_ADVERTISE: "127.0.0.1:5001"}
    ports: ["127.0.0.1:5001:5001"]
    volumes: ["data1:/var/lib/syncpay", "settings1:/etc/syncpay:ro"]
  node2:
    <<: *node
    environment: {<<: *settings, SYNCPAY_HTTP_ADVERTISE: "127.0.0.1:5002"}
    ports: ["127.0.0.1:5002:5001"]
    volumes: ["data2:/var/lib/syncpay", "settings2:/etc/syncpay:ro"]
  node3:
    <<: *node
    environment: {<<: *settings, SYNCPAY_HTTP_ADVERTISE: "127.0.0.1:5003"}
    ports: ["127.0.0.1:5003:5001"]
    volumes: ["data3:/var/lib/syncpay", "settings3:/etc/syncpay:ro"]
  prometheus:
    image: docker.io/prom/prometheus:v2.53.0
    restart: unless-stopped
    depends_on: {monitor-key: {condition: service_completed_successfully}}
    ports: ["127.0.0.1:9090:9090"]
    volumes:
      - ./prometheus.yml:/etc/prometheus/prometheus.yml:ro
      - ../prometheus/alerts.yml:/etc/prometheus/alerts.yml:ro
      - monitor:/etc/prometheus/monitor:ro
      - prometheus:/prometheus

volumes: {settings1: {}, settings2: {}, settings3: {}, data1: {}, data2: {}, data3: {}, monitor: {}, prometheus: {}}
