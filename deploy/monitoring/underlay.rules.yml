# Alerts. Each links to its section of docs/operate/alerts.md.
groups:
  - name: underlay-cluster
    rules:
      - alert: UnderlayNoLeader
        expr: |
          max by (cluster) (underlay_raft_has_leader) == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "No peer of cluster {{ $labels.cluster }} knows a leader: nothing can be changed."
          runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#no-leader
      - alert: UnderlayNothingToWatch
        expr: |
          absent(up{job="underlay"})
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Prometheus finds no peer to watch."
          runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#nothing-to-watch
      - alert: UnderlayPeerDown
        expr: |
          up{job="underlay"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Peer {{ $labels.instance }} of cluster {{ $labels.cluster }} does not answer."
          runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#a-peer-is-down
      - alert: UnderlayPeerUnreachable
        expr: |
          underlay_members{state="unreachable"} > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot reach {{ $value }} other peers."
          runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#a-peer-is-down
      - alert: UnderlayPeerNotReady
        expr: |
          underlay_ready{listener="api"} == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} runs, but takes no part in the cluster."
          runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#a-peer-is-not-ready
      - alert: UnderlayFewVoters
        expr: |
          max by (cluster) (underlay_raft_members{role="voter"}) < 3
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Cluster {{ $labels.cluster }} has {{ $value }} voters: it cannot lose a peer."
          runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#few-voters
      - alert: UnderlayPeerRestarts
        expr: |
          changes(process_start_time_seconds{job="underlay"}[30m]) >= 3
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has started {{ $value }} times within half an hour."
          runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#restarts
      - alert: UnderlayLeaderChanges
        expr: |
          increase(underlay_raft_leader_changes_total[15m]) > 4
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has seen {{ $value | humanize }} changes of leader within 15 minutes."
          runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#the-leader-changes-often
      - alert: UnderlayClockWrong
        expr: |
          abs(underlay_time_seconds - timestamp(underlay_time_seconds)) > 5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The clock of {{ $labels.instance }} is wrong by {{ $value | humanizeDuration }}."
          runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#a-clock-is-wrong
      - alert: UnderlayLagGrows
        expr: |
          (max by (cluster) (underlay_raft_last_index) - on (cluster) group_right () underlay_raft_applied_index) > 1000
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is {{ $value }} entries behind."
          runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#a-peer-lags
      # Without a leader much work fails, and UnderlayNoLeader or UnderlayPeerNotReady names the cause.
      - alert: UnderlayLoopStuck
        expr: |
          underlay_loop_stuck == 1 unless on (cluster, instance) underlay_raft_has_leader == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The background work '{{ $labels.loop }}' hangs or keeps failing on {{ $labels.instance }}."
          runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#background-work-is-stuck
  - name: underlay-writes
    rules:
      - alert: UnderlayWritesSlow
        expr: |
          histogram_quantile(0.99, sum by (cluster, le) (rate(underlay_raft_commit_duration_seconds_bucket[5m]))) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "1 % of the changes of cluster {{ $labels.cluster }} take longer than {{ $value | humanizeDuration }}."
          runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#writes-are-slow
      # The lines cover the writes of clients, a cluster with few of them, and all commits.
      - alert: UnderlayWritesFail
        expr: |
          sum by (cluster) (rate(underlay_writes_total{outcome="failed"}[5m])) / sum by (cluster) (rate(underlay_writes_total{outcome=~"ok|failed"}[5m])) > 0.01
          or sum by (cluster) (rate(underlay_writes_total{outcome="failed"}[1h])) / sum by (cluster) (rate(underlay_writes_total{outcome=~"ok|failed"}[1h])) == 1 and sum by (cluster) (increase(underlay_writes_total{outcome="failed"}[1h])) > 2.5
          or sum by (cluster) (rate(underlay_state_operations_total{outcome="failed"}[5m])) / sum by (cluster) (rate(underlay_state_operations_proposed_total[5m])) > 0.01
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the changes of cluster {{ $labels.cluster }} fail."
          runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#writes-fail
      - alert: UnderlayPinsStuck
        expr: |
          underlay_pins_oldest_unsettled_seconds > 3600
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "A pin has waited for {{ $value | humanizeDuration }} on {{ $labels.instance }}."
          runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#pins-make-no-progress
      - alert: UnderlayTooFewCopies
        expr: |
          underlay_pins_below_minimum > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} pins have fewer copies than their minimum."
          runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#pins-have-too-few-copies
      - alert: UnderlayPinErrors
        expr: |
          underlay_pins_unsettled{state=~"pin_error|unpin_error"} > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} pins are in state {{ $labels.state }} on {{ $labels.instance }}."
          runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#pins-make-no-progress
      - alert: UnderlayBackupOld
        expr: |
          sum by (cluster) (increase(underlay_http_requests_total{api="rest",handler="/backup",method="GET",code="2xx"}[6h])) < 1 and on (cluster) (max by (cluster) (time() - process_start_time_seconds{job="underlay"}) > 21600) unless on (cluster) (max by (cluster) (underlay_backup_destination) == 1)
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Not even the state of cluster {{ $labels.cluster }} was saved for six hours."
          runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#no-backup
      # The limit is three intervals, or three days without a schedule. A long backup may exceed it, and
      # a cluster with a destination makes its first backup only when it has content.
      - alert: UnderlayNoCompleteBackup
        expr: |
          min by (cluster) (underlay_backup_age_seconds) > on (cluster) 3 * (min by (cluster) (underlay_backup_interval_seconds > 0) or 0 * max by (cluster) (underlay_backup_interval_seconds) + 86400)
          unless on (cluster) (max by (cluster) (underlay_backup_advancing) == 1)
          unless on (cluster) (max by (cluster) (underlay_pinset_pins) == 0 and max by (cluster) (underlay_backup_destination) == 1)
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Cluster {{ $labels.cluster }} has no recent backup of its content."
          runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#no-complete-backup
      - alert: UnderlayBackupTrouble
        expr: |
          max by (cluster) (underlay_cluster_alerts{kind="backup"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The backups of cluster {{ $labels.cluster }} are off, failing, overdue, damaged or unreadable."
          runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#backups-need-attention
      - alert: UnderlayAnnouncingBehind
        expr: |
          underlay_announce_overdue_pins > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has not announced {{ $value }} pins in time."
          runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#announcing-falls-behind
      - alert: UnderlayPublicNetworkLost
        expr: |
          underlay_public_nodes == 0 and underlay_public_network == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} knows no node of the public IPFS network."
          runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#the-public-network-is-not-found
      - alert: UnderlayStrangersCannotFetch
        expr: |
          underlay_public_check_failing == 1 and underlay_public_nodes > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "According to {{ $labels.instance }}, strangers cannot fetch some content."
          runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#strangers-cannot-fetch
  - name: underlay-holders
    rules:
      - alert: UnderlayCopiesShareZone
        expr: |
          max by (cluster) (underlay_cluster_alerts{kind="zones"}) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "Copies in cluster {{ $labels.cluster }} share a zone, although it has several."
          runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#copies-share-a-zone
      - alert: UnderlayPinsUnplaced
        expr: |
          max by (cluster) (underlay_cluster_alerts{kind="unplaced"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Pins of cluster {{ $labels.cluster }} lack holders, and no peer can take them."
          runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#no-peer-can-take-a-pin
      - alert: UnderlayDrainStuck
        expr: |
          max by (cluster) (underlay_cluster_alerts{kind="drain"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "A drain in cluster {{ $labels.cluster }} cannot finish."
          runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#a-drain-is-stuck
      - alert: UnderlayCopiesSettingsDiffer
        expr: |
          max by (cluster) (underlay_cluster_alerts{kind="settings"}) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The settings in cluster {{ $labels.cluster }} name different numbers of copies."
          runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#the-settings-of-copies-differ
      - alert: UnderlayClusterFilling
        expr: |
          max by (cluster) (underlay_cluster_alerts{kind="room"}) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Cluster {{ $labels.cluster }} has little room for new content."
          runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#the-disk-fills-up
  - name: underlay-disk
    rules:
      - alert: UnderlayDiskFilling
        expr: |
          1 - underlay_blocks_room_bytes / (underlay_blocks_room_bytes + underlay_blocks_bytes - underlay_blocks_cached_bytes) > 0.8
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Pins and files take {{ $value | humanizePercentage }} of the space of {{ $labels.instance }}."
          runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#the-disk-fills-up
      - alert: UnderlayDiskFullSoon
        expr: |
          predict_linear(underlay_blocks_room_bytes[1d], 14 * 86400) < 0 and underlay_blocks_room_bytes > 0
        for: 6h
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} is full within two weeks at this rate."
          runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#the-disk-fills-up
      - alert: UnderlayBlocksDamaged
        expr: |
          underlay_blocks_missing > 0
        for: 1h
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} blocks of {{ $labels.instance }} are damaged, and no other peer sends them."
          runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#blocks-are-damaged
      - alert: UnderlayDiskFull
        expr: |
          1 - underlay_disk_free_bytes / underlay_disk_size_bytes > 0.95 unless on (cluster) (underlay_cluster_room_bytes / underlay_cluster_size_bytes > 0.05 and underlay_cluster_shares_storage == 1)
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.instance }} is {{ $value | humanizePercentage }} full."
          runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#the-disk-fills-up
      - alert: UnderlayDiskSick
        expr: |
          underlay_volume_sick == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The {{ $labels.volume }} volume of {{ $labels.instance }} does not work."
          runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#a-disk-is-sick
      - alert: UnderlayDiskSlow
        expr: |
          histogram_quantile(0.99, sum by (cluster, instance, le) (rate(underlay_raft_log_write_duration_seconds_bucket[5m]))) > 0.25
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "1 % of the writes of the log on {{ $labels.instance }} take longer than {{ $value | humanizeDuration }}."
          runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#the-disk-is-slow
      - alert: UnderlayFilesRunOut
        expr: |
          process_open_fds{job="underlay"} / process_max_fds{job="underlay"} > 0.8
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanizePercentage }} of its file descriptors open."
          runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#file-descriptors-run-out
  - name: underlay-certificates
    rules:
      - alert: UnderlayCertificateExpires
        expr: |
          underlay_certificate_remaining_seconds < 14 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The {{ $labels.use }} certificate of {{ $labels.instance }} expires within two weeks."
          runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#a-certificate-expires
      - alert: UnderlayCertificateMissing
        expr: |
          max by (cluster) (underlay_certificates_missing) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} hosts of the gateway have no valid certificate."
          runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#a-host-has-no-certificate
  - name: underlay-gateway
    rules:
      - alert: UnderlayGatewayErrors
        expr: |
          sum by (cluster, instance) (rate(underlay_http_requests_total{api="gateway",code=~"5xx|aborted"}[5m])) / sum by (cluster, instance) (rate(underlay_http_requests_total{api="gateway"}[5m])) > 0.05
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the gateway's answers on {{ $labels.instance }} are errors."
          runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#gateway-errors
      - alert: UnderlayGatewayFull
        expr: |
          sum by (cluster, instance) (rate(underlay_gateway_refusals_total{kind=~"full|yields"}[5m])) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The gateway on {{ $labels.instance }} rejects {{ $value | humanize }} requests a second, because it is overloaded."
          runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#the-gateway-is-full
      - alert: UnderlayTrafficLow
        expr: |
          underlay_traffic_allowance_bytes / underlay_traffic_allowance_capacity_bytes < 0.4
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanizePercentage }} of its allowance of traffic left, and refuses requests without a key at 20%."
          runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#the-allowance-of-traffic-is-low
  - name: underlay-cold
    rules:
      - alert: UnderlayColdInDoubt
        expr: |
          underlay_cold_in_doubt > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot read its cold packs, so its cold copies do not count."
          runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#the-cold-place-fails
      - alert: UnderlayColdFailing
        expr: |
          underlay_cold_failing > 0 unless underlay_cold_in_doubt > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot upload or delete cold packs."
          runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#the-cold-place-fails
      - alert: UnderlayColdUploadsLag
        expr: |
          underlay_cold_waiting_bytes / underlay_cold_disk_limit_bytes > 0.5
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "Packs that wait for their upload take more than half of the disk of {{ $labels.instance }}."
          runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#cold-uploads-lag
      - alert: UnderlayColdDiskClogged
        expr: |
          underlay_cold_disk_used_bytes - underlay_cold_waiting_bytes >= 0.8 * underlay_cold_disk_limit_bytes
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} is nearly full of data that cannot move to the cold place."
          runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#the-disk-fills-up
      - alert: UnderlayColdPacksMissing
        expr: |
          underlay_cold_absent_packs > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Cold packs of {{ $labels.instance }} are missing in their place."
          runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#cold-packs-are-missing
      - alert: UnderlayColdBucketRule
        expr: |
          underlay_cold_expiring + underlay_cold_archived_packs > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "A rule of the bucket deletes or archives the cold packs of {{ $labels.instance }}."
          runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#a-rule-of-the-bucket-removes-packs
      - alert: UnderlayColdStoreShared
        expr: |
          underlay_cold_other_disk > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Another disk has used the cold store of {{ $labels.instance }}, so nothing is deleted from it."
          runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#another-disk-uses-a-cold-store
      - alert: UnderlayColdStoreUnused
        expr: |
          max by (cluster) (underlay_cold_unused_stores) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "Cluster {{ $labels.cluster }} has cold stores that no member uses."
          runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#a-cold-store-has-no-member
  - name: underlay-s3
    rules:
      - alert: UnderlayPurgesWait
        expr: |
          max by (cluster) (underlay_cdn_purge_wait_seconds) > 120
            or max by (cluster) (underlay_cdn_purge_failing) > 0
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: "Purges fail or wait, so the CDN may still serve denied or replaced content."
          runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#purges-fail-or-wait
      - alert: UnderlayMirrorFailing
        expr: |
          max by (cluster, mirror) (underlay_mirror_failing) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The mirror {{ $labels.mirror }} has failed to refresh for an hour."
          runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#a-mirror-fails
      - alert: UnderlayBucketFaulty
        expr: |
          max by (cluster) (underlay_s3_faulty_buckets) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Buckets with a policy, CORS or lifecycle rules that cannot be applied: {{ $value }}."
          runbook_url: https://github.com/underlay/underlay/blob/main/docs/operate/alerts.md#a-bucket-has-faulty-settings
