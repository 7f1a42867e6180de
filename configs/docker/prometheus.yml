global: {scrape_interval: 5s, evaluation_interval: 5s}
rule_files: [alerts.yml]
scrape_configs:
  - job_name: syncpay
    scheme: https
    tls_config: {ca_file: monitor/client-ca.crt}
    authorization: {credentials_file: monitor/key}
    static_configs:
      - targets: ["node1:5001", "node2:5001", "node3:5001"]
