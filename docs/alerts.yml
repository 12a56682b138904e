# Alert rules for Prometheus: name this file under rule_files. MONITORING.md explains the metrics.
groups:
  - name: quoll
    rules:
      - alert: QuollServerDown
        expr: 'up{job="quoll"} == 0'
        for: 1m
        labels: {severity: critical}
        annotations: {summary: '{{ $labels.instance }}: The process has ended, or its port is closed. Read its log.'}
      - alert: QuollNoLeader
        expr: 'quoll_role{role="looking"} == 1'
        for: 30s
        labels: {severity: critical}
        annotations: {summary: '{{ $labels.instance }}: It has no leader and serves nobody. Are most servers up, and do they reach each other?'}
      - alert: QuollManyElections
        expr: 'increase(election_time_count[1h]) > 3'
        for: 0s
        labels: {severity: warning}
        annotations: {summary: '{{ $labels.instance }}: It loses its leader again and again. quoll_elections_total says why.'}
      - alert: QuollFollowerBehind
        expr: 'quoll_follower_lag > 10000'
        for: 5m
        labels: {severity: warning}
        annotations: {summary: '{{ $labels.instance }}: A follower of this leader is behind. Its disk or its network is too slow.'}
      - alert: QuollSlowDisk
        expr: 'rate(fsynctime_sum[5m]) / rate(fsynctime_count[5m]) > 50'
        for: 5m
        labels: {severity: warning}
        annotations: {summary: '{{ $labels.instance }}: A write to the log takes more than 50 ms. Give the log a disk of its own.'}
      - alert: QuollDiskNearlyFull
        expr: 'quoll_disk_free_bytes < 1073741824'
        for: 5m
        labels: {severity: critical}
        annotations: {summary: '{{ $labels.instance }}: Less than 1 GiB is free. A server without room cannot write.'}
      - alert: QuollFewFileDescriptors
        expr: 'open_file_descriptor_count / max_file_descriptor_count > 0.8'
        for: 5m
        labels: {severity: warning}
        annotations: {summary: '{{ $labels.instance }}: New clients will be refused. Raise LimitNOFILE.'}
      - alert: QuollSnapshotsFail
        expr: 'increase(snapshot_error_count[1h]) > 0'
        for: 0s
        labels: {severity: warning}
        annotations: {summary: '{{ $labels.instance }}: Its log says why. Nothing is lost, but the log grows.'}
      - alert: QuollCertificateEnds
        expr: 'min by (job, instance) ({__name__=~"quoll_tls_.*_certificate_days"}) < 14'
        for: 0s
        labels: {severity: warning}
        annotations: {summary: '{{ $labels.instance }}: A certificate ends within 14 days. Replace its file.'}
