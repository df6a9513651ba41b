# The tests of alerts that need days of samples. promtool evaluates every rule at each interval, so
# the interval is longer than in underlay.rules.test.yml.
rule_files: [underlay.rules.yml]
evaluation_interval: 20m

tests:
  - name: UnderlayDiskFullSoon
    interval: 1m
    input_series:
      - {series: 'underlay_blocks_room_bytes{cluster="prod", instance="one"}', values: '30000-1x2500'}
    alert_rule_test:
      - alertname: UnderlayDiskFullSoon
        eval_time: 40h
        exp_alerts: []
  - name: UnderlayDiskFullSoon by a higher rate
    interval: 1m
    input_series:
      - {series: 'underlay_blocks_room_bytes{cluster="prod", instance="one"}', values: '30000-2x2500'}
    alert_rule_test:
      - alertname: UnderlayDiskFullSoon
        eval_time: 40h
        exp_alerts:
          - exp_labels: {severity: warning, cluster: prod, instance: one}
            exp_annotations:
              summary: "The disk of one is full within two weeks at this rate."
              runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#the-disk-fills-up
