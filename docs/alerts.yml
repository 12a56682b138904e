# Prometheus alerting rules. List this file under rule_files. operate/MONITORING.md explains the metrics.
# Servers belong to one ensemble if their labels job, namespace, service and ensemble are the same.
# All but job may be absent.
groups:
  - name: quoll
    rules:
      - alert: QuollServerDown
        expr: 'up{job="quoll"} == 0'
        for: 1m
        labels: {severity: critical}
        annotations: {summary: '{{ $labels.instance }}: The process has exited or its metrics port is closed. Check its log.'}
      - alert: QuollNoLeader
        expr: '(quoll_role{role="looking"} unless ignoring(role) quoll_disk_behind == 1) == 1'
        for: 30s
        labels: {severity: critical}
        annotations: {summary: '{{ $labels.instance }}: No leader, or a stuck event loop, so clients are not served. Run quoll doctor, and check that a majority of servers are up and can reach each other.'}
      - alert: QuollDiskBehind
        expr: 'quoll_disk_behind == 1'
        for: 30s
        labels: {severity: critical}
        annotations: {summary: '{{ $labels.instance }}: The disk is much slower than the other voters'' disks, so clients are not served. Check the disk of the transaction log.'}
      - alert: QuollAuditLogStalled
        expr: 'quoll_audit_log_stalled == 1'
        for: 30s
        labels: {severity: critical}
        annotations: {summary: '{{ $labels.instance }}: Writes are waiting for the audit log. Check the program that reads it, or its disk.'}
      - alert: QuollHistoryConflict
        expr: 'quoll_history_conflict == 1'
        for: 0s
        labels: {severity: critical}
        annotations: {summary: '{{ $labels.instance }}: The server has a history conflict and serves no clients; run quoll doctor. Back it up before you restart it.'}
      - alert: QuollTreesDiffer
        expr: 'increase(digest_mismatches_count[5m]) > 0 or quoll_quarantined_trees > 0'
        for: 0s
        labels: {severity: critical}
        annotations: {summary: '{{ $labels.instance }}: Servers have or had different trees at the same zxid. Run quoll doctor.'}
      - alert: QuollManyElections
        # Transfers and a server's own start do not count, and each server that started within the hour
        # excuses one election. The sum comes first because a cause has no series until it occurs.
        expr: |
          floor(increase((sum without (cause) (quoll_elections_total{cause!~"asked|may_vote"}) - 1)[1h:1m]))
            > on (job, namespace, service, ensemble) group_left ()
          3 + sum by (job, namespace, service, ensemble) (time() - process_start_time_seconds < bool 3600 or 0 * quoll_elections_total)
        for: 0s
        labels: {severity: warning}
        annotations: {summary: '{{ $labels.instance }}: Frequent leader elections. See the cause label of quoll_elections_total.'}
      - alert: QuollFollowerBehind
        expr: 'quoll_follower_lag > 10000'
        for: 5m
        labels: {severity: warning}
        annotations: {summary: '{{ $labels.instance }}: A follower is lagging behind this leader. Check its disk and network.'}
      - alert: QuollRedundancyLost
        expr: 'quoll_redundancy_lost == 1'
        for: 5m
        labels: {severity: critical}
        annotations: {summary: '{{ $labels.instance }}: The voters that it can reach would not survive one more failure. Restart no server, and run quoll doctor.'}
      - alert: QuollLearnerLags
        expr: 'quoll_learner_lag_seconds > 5'
        for: 5m
        labels: {severity: warning}
        annotations: {summary: '{{ $labels.instance }}: Server {{ $labels.server }} is over 5 s behind this leader, or cut off. A failover to its site would lose those writes.'}
      - alert: QuollSlowDisk
        expr: 'rate(fsynctime_sum[5m]) / rate(fsynctime_count[5m]) > 50'
        for: 5m
        labels: {severity: warning}
        annotations: {summary: '{{ $labels.instance }}: Average fsync time is above 50 ms. Move the transaction log to a dedicated disk.'}
      - alert: QuollDiskNearlyFull
        expr: 'quoll_disk_free_bytes < 1073741824'
        for: 5m
        labels: {severity: critical}
        annotations: {summary: '{{ $labels.instance }}: Less than 1 GiB of disk space is free. A server with a full disk cannot write.'}
      - alert: QuollDataNearBudget
        expr: '(quoll_data_budget_bytes > bool 0) * quoll_data_bytes / (quoll_data_budget_bytes + 1) > 0.8'
        for: 1m
        labels: {severity: critical}
        annotations: {summary: '{{ $labels.instance }}: The data is above 80% of its budget. Delete unneeded znodes or add memory before writes fail.'}
      - alert: QuollNoMemoryForFailover
        expr: |
          quoll_client_state_bytes + quoll_client_room_bytes - on (job, namespace, service, ensemble) group_left () (
            sum by (job, namespace, service, ensemble) (quoll_client_room_bytes)
              and count by (job, namespace, service, ensemble) (quoll_client_room_bytes) > 1
          ) > 0
        for: 10m
        labels: {severity: warning}
        annotations: {summary: '{{ $labels.instance }}: The other servers lack the memory to take over its clients and watches. Raise the memory limits or add observers.'}
      - alert: QuollNoConnectionsForFailover
        expr: |
          num_alive_connections + quoll_client_room_connections - on (job, namespace, service, ensemble) group_left () (
            sum by (job, namespace, service, ensemble) (quoll_client_room_connections)
              and count by (job, namespace, service, ensemble) (quoll_client_room_connections) > 1
          ) > 0
        for: 10m
        labels: {severity: warning}
        annotations: {summary: '{{ $labels.instance }}: The other servers cannot accept all of its clients. Raise maxCnxns and LimitNOFILE, or add observers.'}
      - alert: QuollFewFileDescriptors
        expr: 'open_file_descriptor_count / max_file_descriptor_count > 0.8'
        for: 5m
        labels: {severity: warning}
        annotations: {summary: '{{ $labels.instance }}: Over 80% of file descriptors are in use. Raise LimitNOFILE before clients are refused.'}
      - alert: QuollSnapshotsFail
        expr: 'increase(snapshot_error_count[1h]) > 0'
        for: 0s
        labels: {severity: warning}
        annotations: {summary: '{{ $labels.instance }}: Snapshots are failing; see the server log. No data is lost, but the transaction log keeps growing.'}
      - alert: QuollCorruptFiles
        expr: 'quoll_corrupt_files > 0'
        for: 1m
        labels: {severity: critical}
        annotations: {summary: '{{ $labels.instance }}: A corrupt log segment or snapshot is not repaired yet, or a data directory was replaced. Read its log before you restart this server.'}
      - alert: QuollBadBlocks
        expr: 'increase(quoll_bad_checksums_total[1d]) + increase(quoll_scrub_errors_total[1d]) > 0'
        for: 0s
        labels: {severity: warning}
        annotations: {summary: '{{ $labels.instance }}: A log segment or snapshot was corrupt or unreadable. Check the disk, and replace it.'}
      - alert: QuollCertificateEnds
        expr: 'min by (job, namespace, service, ensemble, instance) ({__name__=~"quoll_tls_.*_certificate_days"}) < 14'
        for: 0s
        labels: {severity: warning}
        annotations: {summary: '{{ $labels.instance }}: A certificate expires within 14 days. Renew it.'}
      # The node exporter provides the next two metrics. If it stops, their range lets the alerts fire.
      # Once the range has passed, each alert sustains itself for as long as the exporter is down.
      - alert: QuollArchiveStale
        expr: >-
          time() - last_over_time(quoll_archive_last_success_timestamp_seconds[1d]) > 300
          or (max without(alertname, alertstate, severity) (last_over_time(ALERTS{alertname="QuollArchiveStale"}[1d]))
          unless on(job, instance, target) last_over_time(quoll_archive_last_success_timestamp_seconds[1d])
          and on(job, instance) up == 0)
        for: 5m
        labels: {severity: warning}
        annotations: {summary: '{{ $labels.instance }}: The archive in {{ $labels.target }} is over 10 minutes old. See journalctl -u quoll-archive.'}
      - alert: QuollBackupStale
        expr: >-
          time() - last_over_time(quoll_backup_last_success_timestamp_seconds[2d]) > 26 * 3600
          or (max without(alertname, alertstate, severity) (last_over_time(ALERTS{alertname="QuollBackupStale"}[1d]))
          unless on(job, instance, target) last_over_time(quoll_backup_last_success_timestamp_seconds[2d])
          and on(job, instance) up == 0)
        for: 15m
        labels: {severity: warning}
        annotations: {summary: '{{ $labels.instance }}: No backup to {{ $labels.target }} has succeeded for 26 hours. See journalctl -u quoll-backup.'}
