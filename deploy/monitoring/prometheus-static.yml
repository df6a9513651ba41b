# Scrapes the peers of one cluster at fixed addresses. Replace the targets by your hosts.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - underlay.rules.yml

scrape_configs:
  - job_name: underlay
    scheme: http # https if the peers have api.tls_cert or api.tls_automatic
    authorization:
      credentials_file: /etc/prometheus/underlay-token # the token of api.metrics_token_file
    static_configs:
      - targets: [10.0.0.1:9095, 10.0.0.2:9095, 10.0.0.3:9095]
        labels: {cluster: prod}
