# promtool test rules underlay.rules.test.yml: every alert fires when it should, and none fires in a
# healthy cluster.
rule_files: [underlay.rules.yml]
evaluation_interval: 1m

tests:
  - name: a cluster that is well
    interval: 1m
    input_series:
      - {series: 'up{cluster="prod", instance="one", job="underlay"}', values: '1x500'}
      - {series: 'underlay_raft_has_leader{cluster="prod", instance="one"}', values: '0x1 1x500'}
      - {series: 'underlay_members{cluster="prod", instance="one", state="unreachable"}', values: '0x500'}
      - {series: 'underlay_ready{cluster="prod", instance="one", listener="api"}', values: '0x3 1x500'}
      - {series: 'underlay_raft_members{cluster="prod", instance="one", role="voter"}', values: '3x500'}
      - {series: 'process_start_time_seconds{cluster="prod", instance="one", job="underlay"}', values: '0x500'}
      - {series: 'underlay_raft_leader_changes_total{cluster="prod", instance="one"}', values: '1x250 2x250'}
      - {series: 'underlay_time_seconds{cluster="prod", instance="one"}', values: '1+60x500'}
      - {series: 'underlay_raft_last_index{cluster="prod", instance="one"}', values: '1+600x500'}
      - {series: 'underlay_raft_applied_index{cluster="prod", instance="one"}', values: '1+600x500'}
      - {series: 'underlay_raft_commit_duration_seconds_bucket{cluster="prod", instance="one", le="1"}', values: '0+60x500'}
      - {series: 'underlay_raft_commit_duration_seconds_bucket{cluster="prod", instance="one", le="+Inf"}', values: '0+60x500'}
      - {series: 'underlay_state_operations_total{cluster="prod", instance="one", outcome="failed"}', values: '0x500'}
      - {series: 'underlay_state_operations_proposed_total{cluster="prod", instance="one"}', values: '0+60x500'}
      - {series: 'underlay_pins_below_minimum{cluster="prod", instance="one"}', values: '0x100 3x10 0x390'}
      - {series: 'underlay_pins_oldest_unsettled_seconds{cluster="prod", instance="one"}', values: '40x500'}
      - {series: 'underlay_pins_unsettled{cluster="prod", instance="one", state="pin_error"}', values: '0x500'}
      - {series: 'underlay_pins_unsettled{cluster="prod", instance="one", state="pinning"}', values: '9x500'}
      - {series: 'underlay_http_requests_total{cluster="prod", instance="one", api="rest", handler="/backup", method="GET", code="2xx"}', values: '0x100 1x200 2x200'}
      - {series: 'underlay_cluster_alerts{cluster="prod", instance="one", kind="zones"}', values: '0x444 1x6 0x50'}
      - {series: 'underlay_cluster_alerts{cluster="prod", instance="one", kind="unplaced"}', values: '0x444 1x6 0x50'}
      - {series: 'underlay_cluster_alerts{cluster="prod", instance="one", kind="drain"}', values: '0x444 1x6 0x50'}
      - {series: 'underlay_cluster_alerts{cluster="prod", instance="one", kind="settings"}', values: '0x444 1x6 0x50'}
      - {series: 'underlay_cluster_alerts{cluster="prod", instance="one", kind="room"}', values: '0x444 1x6 0x50'}
      - {series: 'underlay_cluster_alerts{cluster="prod", instance="one", kind="backup"}', values: '0x444 1x6 0x50'}
      - {series: 'underlay_backup_age_seconds{cluster="prod", instance="one"}', values: '1800x500'}
      - {series: 'underlay_backup_interval_seconds{cluster="prod", instance="one"}', values: '3600x500'}
      - {series: 'underlay_disk_free_bytes{cluster="prod", instance="one"}', values: '9x500'}
      - {series: 'underlay_blocks_room_bytes{cluster="prod", instance="one"}', values: '50x500'}
      - {series: 'underlay_blocks_bytes{cluster="prod", instance="one"}', values: '90x500'}
      - {series: 'underlay_blocks_cached_bytes{cluster="prod", instance="one"}', values: '50x500'}
      - {series: 'underlay_blocks_missing{cluster="prod", instance="one"}', values: '0x500'}
      - {series: 'underlay_disk_size_bytes{cluster="prod", instance="one"}', values: '100x500'}
      - {series: 'underlay_raft_log_write_duration_seconds_bucket{cluster="prod", instance="one", le="0.25"}', values: '0+60x500'}
      - {series: 'underlay_raft_log_write_duration_seconds_bucket{cluster="prod", instance="one", le="+Inf"}', values: '0+60x500'}
      - {series: 'process_open_fds{cluster="prod", instance="one", job="underlay"}', values: '90x500'}
      - {series: 'process_max_fds{cluster="prod", instance="one", job="underlay"}', values: '1000x500'}
      - {series: 'underlay_http_requests_total{cluster="prod", instance="one", api="gateway", code="2xx"}', values: '0+90x500'}
      - {series: 'underlay_http_requests_total{cluster="prod", instance="one", api="gateway", code="5xx"}', values: '0+1x500'}
      - {series: 'underlay_gateway_refusals_total{cluster="prod", instance="one", kind="full"}', values: '0+1x500'}
      - {series: 'underlay_loop_stuck{cluster="prod", instance="one", loop="verify blocks"}', values: '0x446 1x3 0x50'}
    alert_rule_test:
      - {alertname: UnderlayLoopStuck, eval_time: 450m, exp_alerts: []}
      - {alertname: UnderlayNoLeader, eval_time: 450m, exp_alerts: []}
      - {alertname: UnderlayNothingToWatch, eval_time: 450m, exp_alerts: []}
      - {alertname: UnderlayPeerDown, eval_time: 450m, exp_alerts: []}
      - {alertname: UnderlayPeerUnreachable, eval_time: 450m, exp_alerts: []}
      - {alertname: UnderlayPeerNotReady, eval_time: 450m, exp_alerts: []}
      - {alertname: UnderlayFewVoters, eval_time: 450m, exp_alerts: []}
      - {alertname: UnderlayPeerRestarts, eval_time: 450m, exp_alerts: []}
      - {alertname: UnderlayLeaderChanges, eval_time: 450m, exp_alerts: []}
      - {alertname: UnderlayClockWrong, eval_time: 450m, exp_alerts: []}
      - {alertname: UnderlayLagGrows, eval_time: 450m, exp_alerts: []}
      - {alertname: UnderlayWritesSlow, eval_time: 450m, exp_alerts: []}
      - {alertname: UnderlayWritesFail, eval_time: 450m, exp_alerts: []}
      - {alertname: UnderlayPinsStuck, eval_time: 450m, exp_alerts: []}
      - {alertname: UnderlayTooFewCopies, eval_time: 450m, exp_alerts: []}
      - {alertname: UnderlayPinErrors, eval_time: 450m, exp_alerts: []}
      - {alertname: UnderlayBackupOld, eval_time: 450m, exp_alerts: []}
      - {alertname: UnderlayNoCompleteBackup, eval_time: 450m, exp_alerts: []}
      - {alertname: UnderlayBackupTrouble, eval_time: 450m, exp_alerts: []}
      - {alertname: UnderlayDiskFilling, eval_time: 450m, exp_alerts: []}
      - {alertname: UnderlayDiskFullSoon, eval_time: 450m, exp_alerts: []}
      - {alertname: UnderlayBlocksDamaged, eval_time: 450m, exp_alerts: []}
      - {alertname: UnderlayCopiesShareZone, eval_time: 450m, exp_alerts: []}
      - {alertname: UnderlayPinsUnplaced, eval_time: 450m, exp_alerts: []}
      - {alertname: UnderlayDrainStuck, eval_time: 450m, exp_alerts: []}
      - {alertname: UnderlayCopiesSettingsDiffer, eval_time: 450m, exp_alerts: []}
      - {alertname: UnderlayClusterFilling, eval_time: 450m, exp_alerts: []}
      - {alertname: UnderlayDiskFull, eval_time: 450m, exp_alerts: []}
      - {alertname: UnderlayDiskSick, eval_time: 450m, exp_alerts: []}
      - {alertname: UnderlayDiskSlow, eval_time: 450m, exp_alerts: []}
      - {alertname: UnderlayFilesRunOut, eval_time: 450m, exp_alerts: []}
      - {alertname: UnderlayGatewayErrors, eval_time: 450m, exp_alerts: []}
      - {alertname: UnderlayGatewayFull, eval_time: 450m, exp_alerts: []}
  - name: UnderlayNoLeader
    interval: 1m
    input_series:
      - {series: 'underlay_raft_has_leader{cluster="prod", instance="one"}', values: '1 0x5'}
      - {series: 'underlay_raft_has_leader{cluster="prod", instance="two"}', values: '1 0x5'}
    alert_rule_test:
      - alertname: UnderlayNoLeader
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: critical, cluster: prod}
            exp_annotations:
              summary: "No peer of cluster prod knows a leader: nothing can be changed."
              runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#no-leader
  - name: UnderlayNothingToWatch
    interval: 1m
    input_series:
      - {series: 'underlay_raft_term{cluster="prod", instance="one"}', values: '1x10'}
    alert_rule_test:
      - alertname: UnderlayNothingToWatch
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: critical, job: underlay}
            exp_annotations:
              summary: "Prometheus finds no peer to watch."
              runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#nothing-to-watch
  - name: UnderlayPeerDown
    interval: 1m
    input_series:
      - {series: 'up{cluster="prod", instance="one", job="underlay"}', values: '1 0x5'}
    alert_rule_test:
      - alertname: UnderlayPeerDown
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: critical, cluster: prod, instance: one, job: underlay}
            exp_annotations:
              summary: "Peer one of cluster prod does not answer."
              runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#a-peer-is-down
  - name: UnderlayPeerUnreachable
    interval: 1m
    input_series:
      - {series: 'underlay_members{cluster="prod", instance="one", state="unreachable"}', values: '0 1x5'}
    alert_rule_test:
      - alertname: UnderlayPeerUnreachable
        eval_time: 4m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: prod, instance: one, state: unreachable}
            exp_annotations:
              summary: "one cannot reach 1 other peers."
              runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#a-peer-is-down
  - name: UnderlayPeerNotReady
    interval: 1m
    input_series:
      - {series: 'underlay_ready{cluster="prod", instance="one", listener="api"}', values: '1 0x9'}
    alert_rule_test:
      - alertname: UnderlayPeerNotReady
        eval_time: 7m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: prod, instance: one, listener: api}
            exp_annotations:
              summary: "one runs, but takes no part in the cluster."
              runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#a-peer-is-not-ready
  - name: UnderlayFewVoters
    interval: 1m
    input_series:
      - {series: 'underlay_raft_members{cluster="prod", instance="one", role="voter"}', values: '3 2x20'}
    alert_rule_test:
      - alertname: UnderlayFewVoters
        eval_time: 17m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: prod}
            exp_annotations:
              summary: "Cluster prod has 2 voters: it cannot lose a peer."
              runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#few-voters
  - name: UnderlayPeerRestarts
    interval: 1m
    input_series:
      - {series: 'process_start_time_seconds{cluster="prod", instance="one", job="underlay"}', values: '100 100 200 200 300 300 400x10'}
    alert_rule_test:
      - alertname: UnderlayPeerRestarts
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: prod, instance: one, job: underlay}
            exp_annotations:
              summary: "one has started 3 times within half an hour."
              runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#restarts
  - name: UnderlayLeaderChanges
    interval: 1m
    input_series:
      - {series: 'underlay_raft_leader_changes_total{cluster="prod", instance="one"}', values: '1+1x20'}
    alert_rule_test:
      - alertname: UnderlayLeaderChanges
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: prod, instance: one}
            exp_annotations:
              summary: "one has seen 15 changes of leader within 15 minutes."
              runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#the-leader-changes-often
  - name: UnderlayClockWrong
    interval: 1m
    input_series:
      - {series: 'underlay_time_seconds{cluster="prod", instance="one"}', values: '10+60x10'}
    alert_rule_test:
      - alertname: UnderlayClockWrong
        eval_time: 7m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: prod, instance: one}
            exp_annotations:
              summary: "The clock of one is wrong by 10s."
              runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#a-clock-is-wrong
  - name: UnderlayLagGrows
    interval: 1m
    input_series:
      - {series: 'underlay_raft_last_index{cluster="prod", instance="two"}', values: '5000x9'}
      - {series: 'underlay_raft_last_index{cluster="prod", instance="one"}', values: '3000x9'}
      - {series: 'underlay_raft_applied_index{cluster="prod", instance="one"}', values: '3000x9'}
      - {series: 'underlay_raft_applied_index{cluster="prod", instance="two"}', values: '5000x9'}
    alert_rule_test:
      - alertname: UnderlayLagGrows
        eval_time: 4m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: prod, instance: one}
            exp_annotations:
              summary: "one is 2000 entries behind."
              runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#a-peer-lags
  - name: UnderlayLoopStuck, but not on a peer without a leader
    interval: 1m
    input_series:
      - {series: 'underlay_loop_stuck{cluster="prod", instance="one", loop="remove expired pins"}', values: '1x20'}
      - {series: 'underlay_loop_stuck{cluster="prod", instance="one", loop="verify blocks"}', values: '0x20'}
      - {series: 'underlay_loop_stuck{cluster="prod", instance="two", loop="renew the lease"}', values: '1x20'}
      - {series: 'underlay_raft_has_leader{cluster="prod", instance="one"}', values: '1x20'}
      - {series: 'underlay_raft_has_leader{cluster="prod", instance="two"}', values: '0x20'}
    alert_rule_test:
      - alertname: UnderlayLoopStuck
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: prod, instance: one, loop: remove expired pins}
            exp_annotations:
              summary: "The background work 'remove expired pins' hangs or keeps failing on one."
              runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#background-work-is-stuck
  - name: UnderlayWritesSlow
    interval: 1m
    input_series:
      - {series: 'underlay_raft_commit_duration_seconds_bucket{cluster="prod", instance="one", le="1"}', values: '0x20'}
      - {series: 'underlay_raft_commit_duration_seconds_bucket{cluster="prod", instance="one", le="2.5"}', values: '0+60x20'}
      - {series: 'underlay_raft_commit_duration_seconds_bucket{cluster="prod", instance="one", le="+Inf"}', values: '0+60x20'}
    alert_rule_test:
      - alertname: UnderlayWritesSlow
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: prod}
            exp_annotations:
              summary: "1 % of the changes of cluster prod take longer than 2.485s."
              runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#writes-are-slow
  - name: UnderlayWritesFail
    interval: 1m
    input_series:
      - {series: 'underlay_state_operations_total{cluster="prod", instance="one", outcome="failed"}', values: '0+6x20'}
      - {series: 'underlay_state_operations_proposed_total{cluster="prod", instance="one"}', values: '0+60x20'}
    alert_rule_test:
      - alertname: UnderlayWritesFail
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: critical, cluster: prod}
            exp_annotations:
              summary: "10% of the changes of cluster prod fail."
              runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#writes-fail
  - name: UnderlayWritesFail although all commits succeed
    interval: 1m
    input_series:
      - {series: 'underlay_writes_total{cluster="prod", instance="one", api="s3", outcome="failed"}', values: '0+6x20'}
      - {series: 'underlay_writes_total{cluster="prod", instance="one", api="rpc", outcome="ok"}', values: '0+54x20'}
      - {series: 'underlay_writes_total{cluster="prod", instance="one", api="rpc", outcome="refused"}', values: '0+9000x20'}
    alert_rule_test:
      - alertname: UnderlayWritesFail
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: critical, cluster: prod}
            exp_annotations:
              summary: "10% of the changes of cluster prod fail."
              runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#writes-fail
  - name: UnderlayWritesFail with one write in a quarter of an hour, until one succeeds
    interval: 1m
    input_series:
      - {series: 'underlay_writes_total{cluster="prod", instance="one", api="rpc", outcome="failed"}', values: '0x60 1x14 2x14 3x30'}
      - {series: 'underlay_writes_total{cluster="prod", instance="one", api="rpc", outcome="ok"}', values: '0x100 1x20'}
    alert_rule_test:
      - {alertname: UnderlayWritesFail, eval_time: 89m, exp_alerts: []}
      - alertname: UnderlayWritesFail
        eval_time: 99m
        exp_alerts:
          - exp_labels: {severity: critical, cluster: prod}
            exp_annotations:
              summary: "100% of the changes of cluster prod fail."
              runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#writes-fail
      - {alertname: UnderlayWritesFail, eval_time: 102m, exp_alerts: []}
  - name: UnderlayWritesFail ignores the mistakes of clients, and a single failure
    interval: 1m
    input_series:
      - {series: 'underlay_writes_total{cluster="prod", instance="one", api="rpc", outcome="refused"}', values: '0+60x20'}
      - {series: 'underlay_writes_total{cluster="prod", instance="one", api="rest", outcome="abandoned"}', values: '0+60x20'}
      - {series: 'underlay_writes_total{cluster="prod", instance="one", api="rpc", outcome="ok"}', values: '0x20'}
      - {series: 'underlay_writes_total{cluster="prod", instance="one", api="rpc", outcome="failed"}', values: '0x5 1x15'}
    alert_rule_test:
      - {alertname: UnderlayWritesFail, eval_time: 10m, exp_alerts: []}
      - {alertname: UnderlayWritesFail, eval_time: 11m, exp_alerts: []}
      - {alertname: UnderlayWritesFail, eval_time: 12m, exp_alerts: []}
  - name: UnderlayPinsStuck
    interval: 1m
    input_series:
      - {series: 'underlay_pins_oldest_unsettled_seconds{cluster="prod", instance="one"}', values: '3601+60x20'}
    alert_rule_test:
      - alertname: UnderlayPinsStuck
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: prod, instance: one}
            exp_annotations:
              summary: "A pin has waited for 1h 11m 1s on one."
              runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#pins-make-no-progress
  - name: UnderlayTooFewCopies
    interval: 1m
    input_series:
      - {series: 'underlay_pins_below_minimum{cluster="prod", instance="one"}', values: '3x20'}
    alert_rule_test:
      - alertname: UnderlayTooFewCopies
        eval_time: 16m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: prod, instance: one}
            exp_annotations:
              summary: "3 pins have fewer copies than their minimum."
              runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#pins-have-too-few-copies
  - name: UnderlayPinErrors
    interval: 1m
    input_series:
      - {series: 'underlay_pins_unsettled{cluster="prod", instance="one", state="pin_error"}', values: '4x40'}
    alert_rule_test:
      - alertname: UnderlayPinErrors
        eval_time: 31m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: prod, instance: one, state: pin_error}
            exp_annotations:
              summary: "4 pins are in state pin_error on one."
              runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#pins-make-no-progress
  - name: UnderlayBackupOld
    interval: 1m
    input_series:
      - {series: 'underlay_http_requests_total{cluster="prod", instance="one", api="rest", handler="/backup", method="GET", code="2xx"}', values: '7x500'}
      - {series: 'process_start_time_seconds{cluster="prod", instance="one", job="underlay"}', values: '0x500'}
      - {series: 'underlay_http_requests_total{cluster="complete", instance="one", api="rest", handler="/backup", method="GET", code="2xx"}', values: '0x500'}
      - {series: 'process_start_time_seconds{cluster="complete", instance="one", job="underlay"}', values: '0x500'}
      - {series: 'underlay_backup_destination{cluster="complete", instance="one"}', values: '1x500'}
    alert_rule_test:
      - alertname: UnderlayBackupOld
        eval_time: 400m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: prod}
            exp_annotations:
              summary: "Not even the state of cluster prod was saved for six hours."
              runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#no-backup
  - name: UnderlayNoCompleteBackup
    interval: 1m
    input_series:
      - {series: 'underlay_backup_age_seconds{cluster="none", instance="one"}', values: 'Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf'}
      - {series: 'underlay_backup_interval_seconds{cluster="none", instance="one"}', values: '0x20'}
      - {series: 'underlay_backup_destination{cluster="none", instance="one"}', values: '0x20'}
      - {series: 'underlay_backup_advancing{cluster="none", instance="one"}', values: '0x20'}
      - {series: 'underlay_pinset_pins{cluster="none", instance="one"}', values: '5x20'}
      - {series: 'underlay_backup_age_seconds{cluster="old", instance="one"}', values: '14400x20'}
      - {series: 'underlay_backup_interval_seconds{cluster="old", instance="one"}', values: '3600x20'}
      - {series: 'underlay_backup_destination{cluster="old", instance="one"}', values: '1x20'}
      - {series: 'underlay_backup_advancing{cluster="old", instance="one"}', values: '0x20'}
      - {series: 'underlay_pinset_pins{cluster="old", instance="one"}', values: '5x20'}
      - {series: 'underlay_backup_interval_seconds{cluster="old", instance="two"}', values: '0x20'}
      - {series: 'underlay_backup_age_seconds{cluster="long", instance="one"}', values: '14400x20'}
      - {series: 'underlay_backup_interval_seconds{cluster="long", instance="one"}', values: '3600x20'}
      - {series: 'underlay_backup_destination{cluster="long", instance="one"}', values: '1x20'}
      - {series: 'underlay_backup_advancing{cluster="long", instance="one"}', values: '1x20'}
      - {series: 'underlay_pinset_pins{cluster="long", instance="one"}', values: '5x20'}
      - {series: 'underlay_backup_age_seconds{cluster="empty", instance="one"}', values: 'Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf Inf'}
      - {series: 'underlay_backup_interval_seconds{cluster="empty", instance="one"}', values: '3600x20'}
      - {series: 'underlay_backup_destination{cluster="empty", instance="one"}', values: '1x20'}
      - {series: 'underlay_backup_advancing{cluster="empty", instance="one"}', values: '0x20'}
      - {series: 'underlay_pinset_pins{cluster="empty", instance="one"}', values: '0x20'}
      - {series: 'underlay_backup_age_seconds{cluster="manual", instance="one"}', values: '14400x20'}
      - {series: 'underlay_backup_interval_seconds{cluster="manual", instance="one"}', values: '0x20'}
      - {series: 'underlay_backup_destination{cluster="manual", instance="one"}', values: '1x20'}
      - {series: 'underlay_backup_advancing{cluster="manual", instance="one"}', values: '0x20'}
      - {series: 'underlay_pinset_pins{cluster="manual", instance="one"}', values: '5x20'}
    alert_rule_test:
      - alertname: UnderlayNoCompleteBackup
        eval_time: 17m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: none}
            exp_annotations:
              summary: "Cluster none has no recent backup of its content."
              runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#no-complete-backup
          - exp_labels: {severity: warning, cluster: old}
            exp_annotations:
              summary: "Cluster old has no recent backup of its content."
              runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#no-complete-backup
  - name: UnderlayBackupTrouble
    interval: 1m
    input_series:
      - {series: 'underlay_cluster_alerts{cluster="prod", instance="one", kind="backup"}', values: '1x20'}
      - {series: 'underlay_cluster_alerts{cluster="prod", instance="two", kind="backup"}', values: '0x20'}
    alert_rule_test:
      - alertname: UnderlayBackupTrouble
        eval_time: 17m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: prod}
            exp_annotations:
              summary: "The backups of cluster prod are off, failing, overdue, damaged or unreadable."
              runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#backups-need-attention
  - name: UnderlayAnnouncingBehind
    interval: 1m
    input_series:
      - {series: 'underlay_announce_overdue_pins{cluster="prod", instance="one"}', values: '7x70'}
      - {series: 'underlay_announce_overdue_pins{cluster="prod", instance="two"}', values: '7x30 0x40'}
    alert_rule_test:
      - alertname: UnderlayAnnouncingBehind
        eval_time: 65m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: prod, instance: one}
            exp_annotations:
              summary: "one has not announced 7 pins in time."
              runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#announcing-falls-behind
  - name: UnderlayPublicNetworkLost
    interval: 1m
    input_series:
      - {series: 'underlay_public_nodes{cluster="prod", instance="one"}', values: '0x20'}
      - {series: 'underlay_public_network{cluster="prod", instance="one"}', values: '1x20'}
      - {series: 'underlay_public_nodes{cluster="prod", instance="private"}', values: '0x20'}
      - {series: 'underlay_public_network{cluster="prod", instance="private"}', values: '0x20'}
    alert_rule_test:
      - alertname: UnderlayPublicNetworkLost
        eval_time: 16m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: prod, instance: one}
            exp_annotations:
              summary: "one knows no node of the public IPFS network."
              runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#the-public-network-is-not-found
  - name: UnderlayStrangersCannotFetch
    interval: 1m
    input_series:
      - {series: 'underlay_public_check_failing{cluster="prod", instance="one"}', values: '1x40'}
      - {series: 'underlay_public_nodes{cluster="prod", instance="one"}', values: '9x40'}
      - {series: 'underlay_public_check_failing{cluster="prod", instance="cut off"}', values: '1x40'}
      - {series: 'underlay_public_nodes{cluster="prod", instance="cut off"}', values: '0x40'}
    alert_rule_test:
      - alertname: UnderlayStrangersCannotFetch
        eval_time: 31m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: prod, instance: one}
            exp_annotations:
              summary: "According to one, strangers cannot fetch some content."
              runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#strangers-cannot-fetch
  - name: UnderlayDiskFilling
    interval: 1m
    input_series:
      - {series: 'underlay_blocks_room_bytes{cluster="prod", instance="one"}', values: '15x20'}
      - {series: 'underlay_blocks_bytes{cluster="prod", instance="one"}', values: '100x20'}
      - {series: 'underlay_blocks_cached_bytes{cluster="prod", instance="one"}', values: '15x20'}
    alert_rule_test:
      - alertname: UnderlayDiskFilling
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: prod, instance: one}
            exp_annotations:
              summary: "Pins and files take 85% of the space of one."
              runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#the-disk-fills-up
  - name: UnderlayBlocksDamaged
    interval: 1m
    input_series:
      - {series: 'underlay_blocks_missing{cluster="prod", instance="one"}', values: '3x90'}
    alert_rule_test:
      - alertname: UnderlayBlocksDamaged
        eval_time: 61m
        exp_alerts:
          - exp_labels: {severity: critical, cluster: prod, instance: one}
            exp_annotations:
              summary: "3 blocks of one are damaged, and no other peer sends them."
              runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#blocks-are-damaged
  - name: UnderlayDiskFull
    interval: 1m
    input_series:
      - {series: 'underlay_disk_free_bytes{cluster="prod", instance="one"}', values: '4x20'}
      - {series: 'underlay_disk_size_bytes{cluster="prod", instance="one"}', values: '100x20'}
    alert_rule_test:
      - alertname: UnderlayDiskFull
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: critical, cluster: prod, instance: one}
            exp_annotations:
              summary: "The disk of one is 96% full."
              runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#the-disk-fills-up
  - name: UnderlayDiskSick
    interval: 1m
    input_series:
      - {series: 'underlay_volume_sick{cluster="prod", instance="one", volume="log"}', values: '0x5'}
      - {series: 'underlay_volume_sick{cluster="prod", instance="one", volume="packs"}', values: '1x5'}
    alert_rule_test:
      - alertname: UnderlayDiskSick
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: critical, cluster: prod, instance: one, volume: packs}
            exp_annotations:
              summary: "The packs volume of one does not work."
              runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#a-disk-is-sick
  - name: UnderlayDiskSlow
    interval: 1m
    input_series:
      - {series: 'underlay_raft_log_write_duration_seconds_bucket{cluster="prod", instance="one", le="0.25"}', values: '0x30'}
      - {series: 'underlay_raft_log_write_duration_seconds_bucket{cluster="prod", instance="one", le="0.5"}', values: '0+60x30'}
      - {series: 'underlay_raft_log_write_duration_seconds_bucket{cluster="prod", instance="one", le="+Inf"}', values: '0+60x30'}
    alert_rule_test:
      - alertname: UnderlayDiskSlow
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: prod, instance: one}
            exp_annotations:
              summary: "1 % of the writes of the log on one take longer than 497.5ms."
              runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#the-disk-is-slow
  - name: UnderlayFilesRunOut
    interval: 1m
    input_series:
      - {series: 'process_open_fds{cluster="prod", instance="one", job="underlay"}', values: '900x20'}
      - {series: 'process_max_fds{cluster="prod", instance="one", job="underlay"}', values: '1000x20'}
    alert_rule_test:
      - alertname: UnderlayFilesRunOut
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: prod, instance: one, job: underlay}
            exp_annotations:
              summary: "one has 90% of its file descriptors open."
              runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#file-descriptors-run-out
  - name: UnderlayCertificateExpires
    interval: 1m
    input_series:
      - {series: 'underlay_certificate_remaining_seconds{cluster="prod", instance="one", use="api"}', values: '86400-60x70'}
      - {series: 'underlay_certificate_remaining_seconds{cluster="prod", instance="one", use="client_ca"}', values: '1300000-60x70'}
    alert_rule_test:
      - alertname: UnderlayCertificateExpires
        eval_time: 61m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: prod, instance: one, use: api}
            exp_annotations:
              summary: "The api certificate of one expires within two weeks."
              runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#a-certificate-expires
  - name: UnderlayCertificateMissing
    interval: 1m
    input_series:
      - {series: 'underlay_certificates_missing{cluster="prod", instance="one"}', values: '2x15'}
      - {series: 'underlay_certificates_missing{cluster="prod", instance="two"}', values: '2x15'}
      - {series: 'underlay_certificates_missing{cluster="test", instance="one"}', values: '1 0x14'}
    alert_rule_test:
      - alertname: UnderlayCertificateMissing
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: prod}
            exp_annotations:
              summary: "2 hosts of the gateway have no valid certificate."
              runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#a-host-has-no-certificate
  - name: UnderlayGatewayErrors
    interval: 1m
    input_series:
      - {series: 'underlay_http_requests_total{cluster="prod", instance="one", api="gateway", code="2xx"}', values: '0+90x30'}
      - {series: 'underlay_http_requests_total{cluster="prod", instance="one", api="gateway", code="5xx"}', values: '0+6x30'}
      - {series: 'underlay_http_requests_total{cluster="prod", instance="one", api="gateway", code="aborted"}', values: '0+4x30'}
    alert_rule_test:
      - alertname: UnderlayGatewayErrors
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: prod, instance: one}
            exp_annotations:
              summary: "10% of the gateway's answers on one are errors."
              runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#gateway-errors
  - name: UnderlayGatewayFull
    interval: 1m
    input_series:
      - {series: 'underlay_gateway_refusals_total{cluster="prod", instance="one", kind="full"}', values: '0+120x20'}
    alert_rule_test:
      - alertname: UnderlayGatewayFull
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: prod, instance: one}
            exp_annotations:
              summary: "The gateway on one rejects 2 requests a second, because it is overloaded."
              runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#the-gateway-is-full
  - name: UnderlayTrafficLow
    interval: 1m
    input_series:
      - {series: 'underlay_traffic_allowance_bytes{cluster="prod", instance="one"}', values: '60-5x6'}
      - {series: 'underlay_traffic_allowance_capacity_bytes{cluster="prod", instance="one"}', values: '100x6'}
      - {series: 'underlay_traffic_allowance_bytes{cluster="prod", instance="two"}', values: '50x6'}
      - {series: 'underlay_traffic_allowance_capacity_bytes{cluster="prod", instance="two"}', values: '100x6'}
    alert_rule_test:
      - alertname: UnderlayTrafficLow
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: prod, instance: one}
            exp_annotations:
              summary: "one has 30% of its allowance of traffic left, and refuses requests without a key at 20%."
              runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#the-allowance-of-traffic-is-low
  - name: UnderlayColdInDoubt
    interval: 1m
    input_series:
      - {series: 'underlay_cold_in_doubt{cluster="prod", instance="one"}', values: '1x6'}
      - {series: 'underlay_cold_in_doubt{cluster="prod", instance="two"}', values: '0x6'}
    alert_rule_test:
      - alertname: UnderlayColdInDoubt
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: critical, cluster: prod, instance: one}
            exp_annotations:
              summary: "one cannot read its cold packs, so its cold copies do not count."
              runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#the-cold-place-fails
  - name: UnderlayColdFailing
    interval: 1m
    input_series:
      - {series: 'underlay_cold_failing{cluster="prod", instance="one"}', values: '1x16'}
      - {series: 'underlay_cold_failing{cluster="prod", instance="two"}', values: '1x16'}
      - {series: 'underlay_cold_in_doubt{cluster="prod", instance="one"}', values: '0x16'}
      - {series: 'underlay_cold_in_doubt{cluster="prod", instance="two"}', values: '1x16'}
    alert_rule_test:
      - alertname: UnderlayColdFailing
        eval_time: 16m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: prod, instance: one}
            exp_annotations:
              summary: "one cannot upload or delete cold packs."
              runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#the-cold-place-fails
  - name: UnderlayColdUploadsLag
    interval: 1m
    input_series:
      - {series: 'underlay_cold_waiting_bytes{cluster="prod", instance="one"}', values: '60x31'}
      - {series: 'underlay_cold_waiting_bytes{cluster="prod", instance="two"}', values: '40x31'}
      - {series: 'underlay_cold_disk_limit_bytes{cluster="prod", instance="one"}', values: '100x31'}
      - {series: 'underlay_cold_disk_limit_bytes{cluster="prod", instance="two"}', values: '100x31'}
    alert_rule_test:
      - alertname: UnderlayColdUploadsLag
        eval_time: 31m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: prod, instance: one}
            exp_annotations:
              summary: "Packs that wait for their upload take more than half of the disk of one."
              runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#cold-uploads-lag
  - name: UnderlayColdDiskClogged
    interval: 1m
    input_series:
      - {series: 'underlay_cold_disk_used_bytes{cluster="prod", instance="one"}', values: '90x11'}
      - {series: 'underlay_cold_disk_used_bytes{cluster="prod", instance="two"}', values: '90x11'}
      - {series: 'underlay_cold_waiting_bytes{cluster="prod", instance="one"}', values: '0x11'}
      - {series: 'underlay_cold_waiting_bytes{cluster="prod", instance="two"}', values: '40x11'}
      - {series: 'underlay_cold_disk_limit_bytes{cluster="prod", instance="one"}', values: '100x11'}
      - {series: 'underlay_cold_disk_limit_bytes{cluster="prod", instance="two"}', values: '100x11'}
    alert_rule_test:
      - alertname: UnderlayColdDiskClogged
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: prod, instance: one}
            exp_annotations:
              summary: "The disk of one is nearly full of data that cannot move to the cold place."
              runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#the-disk-fills-up
  - name: UnderlayColdPacksMissing
    interval: 1m
    input_series:
      - {series: 'underlay_cold_absent_packs{cluster="prod", instance="one"}', values: '3x2'}
      - {series: 'underlay_cold_absent_packs{cluster="prod", instance="two"}', values: '0x2'}
    alert_rule_test:
      - alertname: UnderlayColdPacksMissing
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: critical, cluster: prod, instance: one}
            exp_annotations:
              summary: "Cold packs of one are missing in their place."
              runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#cold-packs-are-missing
  - name: UnderlayColdBucketRule
    interval: 1m
    input_series:
      - {series: 'underlay_cold_expiring{cluster="prod", instance="one"}', values: '1x2'}
      - {series: 'underlay_cold_expiring{cluster="prod", instance="two"}', values: '0x2'}
      - {series: 'underlay_cold_archived_packs{cluster="prod", instance="one"}', values: '0x2'}
      - {series: 'underlay_cold_archived_packs{cluster="prod", instance="two"}', values: '0x2'}
    alert_rule_test:
      - alertname: UnderlayColdBucketRule
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: critical, cluster: prod, instance: one}
            exp_annotations:
              summary: "A rule of the bucket deletes or archives the cold packs of one."
              runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#a-rule-of-the-bucket-removes-packs
  - name: UnderlayColdStoreShared
    interval: 1m
    input_series:
      - {series: 'underlay_cold_other_disk{cluster="prod", instance="one"}', values: '1x6'}
      - {series: 'underlay_cold_other_disk{cluster="prod", instance="two"}', values: '0x6'}
    alert_rule_test:
      - alertname: UnderlayColdStoreShared
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: prod, instance: one}
            exp_annotations:
              summary: "Another disk has used the cold store of one, so nothing is deleted from it."
              runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#another-disk-uses-a-cold-store
  - name: UnderlayColdStoreUnused
    interval: 1m
    input_series:
      - {series: 'underlay_cold_unused_stores{cluster="prod", instance="one"}', values: '1x31'}
      - {series: 'underlay_cold_unused_stores{cluster="prod", instance="two"}', values: '0x31'}
    alert_rule_test:
      - alertname: UnderlayColdStoreUnused
        eval_time: 31m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: prod}
            exp_annotations:
              summary: "Cluster prod has cold stores that no member uses."
              runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#a-cold-store-has-no-member
  - name: UnderlayPurgesWait
    interval: 1m
    input_series:
      - {series: 'underlay_cdn_purge_wait_seconds{cluster="prod", instance="one"}', values: '0+60x9'}
      - {series: 'underlay_cdn_purge_wait_seconds{cluster="busy", instance="one"}', values: '12x9'}
      - {series: 'underlay_cdn_purge_failing{cluster="busy", instance="one"}', values: '0x9'}
      - {series: 'underlay_cdn_purge_failing{cluster="test", instance="one"}', values: '1x9'}
    alert_rule_test:
      - alertname: UnderlayPurgesWait
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: prod}
            exp_annotations:
              summary: "Purges fail or wait, so the CDN may still serve denied or replaced content."
              runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#purges-fail-or-wait
          - exp_labels: {severity: warning, cluster: test}
            exp_annotations:
              summary: "Purges fail or wait, so the CDN may still serve denied or replaced content."
              runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#purges-fail-or-wait
  - name: UnderlayMirrorFailing
    interval: 1m
    input_series:
      - {series: 'underlay_mirror_failing{cluster="prod", instance="one", mirror="art"}', values: '1x65'}
      - {series: 'underlay_mirror_failing{cluster="prod", instance="two", mirror="art"}', values: '1x65'}
      - {series: 'underlay_mirror_failing{cluster="prod", instance="one", mirror="maps"}', values: '0x30 1x34'}
    alert_rule_test:
      - alertname: UnderlayMirrorFailing
        eval_time: 62m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: prod, mirror: art}
            exp_annotations:
              summary: "The mirror art has failed to refresh for an hour."
              runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#a-mirror-fails
  - name: UnderlayBucketFaulty
    interval: 1m
    input_series:
      - {series: 'underlay_s3_faulty_buckets{cluster="prod", instance="one"}', values: '2x5'}
      - {series: 'underlay_s3_faulty_buckets{cluster="prod", instance="two"}', values: '2x5'}
      - {series: 'underlay_s3_faulty_buckets{cluster="test", instance="one"}', values: '0x5'}
    alert_rule_test:
      - alertname: UnderlayBucketFaulty
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: prod}
            exp_annotations:
              summary: "Buckets with a policy, CORS or lifecycle rules that cannot be applied: 2."
              runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#a-bucket-has-faulty-settings
  - name: UnderlayCopiesShareZone
    interval: 1m
    input_series:
      - {series: 'underlay_cluster_alerts{cluster="prod", instance="one", kind="zones"}', values: '1x130'}
      - {series: 'underlay_cluster_alerts{cluster="prod", instance="two", kind="zones"}', values: '0x130'}
    alert_rule_test:
      - alertname: UnderlayCopiesShareZone
        eval_time: 32m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: prod}
            exp_annotations:
              summary: "Copies in cluster prod share a zone, although it has several."
              runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#copies-share-a-zone
  - name: UnderlayPinsUnplaced
    interval: 1m
    input_series:
      - {series: 'underlay_cluster_alerts{cluster="prod", instance="one", kind="unplaced"}', values: '1x130'}
      - {series: 'underlay_cluster_alerts{cluster="prod", instance="two", kind="unplaced"}', values: '0x130'}
    alert_rule_test:
      - alertname: UnderlayPinsUnplaced
        eval_time: 17m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: prod}
            exp_annotations:
              summary: "Pins of cluster prod lack holders, and no peer can take them."
              runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#no-peer-can-take-a-pin
  - name: UnderlayDrainStuck
    interval: 1m
    input_series:
      - {series: 'underlay_cluster_alerts{cluster="prod", instance="one", kind="drain"}', values: '1x130'}
      - {series: 'underlay_cluster_alerts{cluster="prod", instance="two", kind="drain"}', values: '0x130'}
    alert_rule_test:
      - alertname: UnderlayDrainStuck
        eval_time: 17m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: prod}
            exp_annotations:
              summary: "A drain in cluster prod cannot finish."
              runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#a-drain-is-stuck
  - name: UnderlayCopiesSettingsDiffer
    interval: 1m
    input_series:
      - {series: 'underlay_cluster_alerts{cluster="prod", instance="one", kind="settings"}', values: '1x130'}
      - {series: 'underlay_cluster_alerts{cluster="prod", instance="two", kind="settings"}', values: '0x130'}
    alert_rule_test:
      - alertname: UnderlayCopiesSettingsDiffer
        eval_time: 62m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: prod}
            exp_annotations:
              summary: "The settings in cluster prod name different numbers of copies."
              runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#the-settings-of-copies-differ
  - name: UnderlayClusterFilling
    interval: 1m
    input_series:
      - {series: 'underlay_cluster_alerts{cluster="prod", instance="one", kind="room"}', values: '1x130'}
      - {series: 'underlay_cluster_alerts{cluster="prod", instance="two", kind="room"}', values: '0x130'}
    alert_rule_test:
      - alertname: UnderlayClusterFilling
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: prod}
            exp_annotations:
              summary: "Cluster prod has little room for new content."
              runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#the-disk-fills-up
  - name: one full disk while other peers take new content
    interval: 1m
    input_series:
      - {series: 'underlay_disk_free_bytes{cluster="prod", instance="one"}', values: '4x20'}
      - {series: 'underlay_disk_size_bytes{cluster="prod", instance="one"}', values: '100x20'}
      - {series: 'underlay_cluster_shares_storage{cluster="prod", instance="two"}', values: '1x20'}
      - {series: 'underlay_cluster_room_bytes{cluster="prod", instance="two"}', values: '50x20'}
      - {series: 'underlay_cluster_size_bytes{cluster="prod", instance="two"}', values: '150x20'}
    alert_rule_test:
      - {alertname: UnderlayDiskFull, eval_time: 6m, exp_alerts: []}
