# Scrapes the peers of one cluster on AWS. Replace prod by the cluster's name, and eu-central-1 by its
# region. The machine needs ec2:DescribeInstances and the stack's security group MetricsSecurityGroup.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - underlay.rules.yml

scrape_configs:
  - job_name: underlay
    metrics_path: /metrics
    scheme: http # https if the peers have api.tls_cert or api.tls_automatic
    authorization:
      credentials_file: /etc/prometheus/underlay-token # the token of api.metrics_token_file
    ec2_sd_configs:
      - region: eu-central-1
        port: 9095
        filters:
          - name: tag:underlay:cluster
            values: [prod]
          - name: instance-state-name
            values: [running]
    relabel_configs:
      - source_labels: [__meta_ec2_tag_underlay_cluster]
        target_label: cluster
      - source_labels: [__meta_ec2_availability_zone]
        target_label: zone
      - source_labels: [__meta_ec2_tag_Name]
        regex: (.+)
        target_label: instance
