# Prometheus rules for one ensemble that is scraped as the job "zookeeper".
groups:
  - name: zookeeper
    rules:
      - alert: ZooKeeperQuorumLost
        expr: absent(leader_uptime{job="zookeeper"})
        for: 30s
        labels: { severity: critical }
        annotations: { summary: No server is the leader }
      - alert: ZooKeeperFollowerMissing
        expr: synced_followers{job="zookeeper"} < quorum_size - 1
        for: 5m
        labels: { severity: warning }
        annotations: { summary: A voting member is not in sync with the leader }
      - alert: ZooKeeperMemberWaits
        expr: waiting{job="zookeeper"} > 0
        for: 2m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.instance }} has no leader; vivarium status says why" }
      - alert: ZooKeeperTwoEnsembles
        expr: two_ensembles{job="zookeeper"} > 0
        labels: { severity: critical }
        annotations: { summary: Clients may be using an empty tree while a member has the data; see vivarium status }
      - alert: ZooKeeperRepair
        # A repair begins at a start, so the counter never shows an increase.
        expr: repairs_started{job="zookeeper"} > 0 unless repairs_started offset 1h > 0
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.instance }} has lost data, and needs or has had a repair" }
      - alert: ZooKeeperRepairUnfinished
        expr: repairs_started{job="zookeeper"} > repairs_finished
        for: 10m
        labels: { severity: critical }
        annotations: { summary: "{{ $labels.instance }} does not vote until it is repaired" }
      - alert: ZooKeeperHistorySetAside
        expr: histories_set_aside{job="zookeeper"} > 0
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.instance }} had data that the ensemble lacks; see vivarium data kept" }
      - alert: ZooKeeperFilesKept
        # Ordinary after a fail-over under load. After a quorum went back to older volumes, these are the lost writes.
        expr: delta(kept_files_bytes{job="zookeeper"}[1h]) > 0
        labels: { severity: info }
        annotations: { summary: "{{ $labels.instance }} has kept transactions; see vivarium data kept" }
      - alert: ZooKeeperKeptFilesLarge
        expr: kept_files_bytes{job="zookeeper"} > 2 ^ 30
        for: 1h
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.instance }} keeps {{ $value | humanize1024 }}B; see vivarium data kept" }
      - alert: ZooKeeperSlowFsync
        expr: fsynctime{job="zookeeper", quantile="0.99"} > 100
        for: 10m
        labels: { severity: warning }
        annotations: { summary: "fsync takes {{ $value }} ms on {{ $labels.instance }}" }
      - alert: ZooKeeperDigestMismatch
        expr: digest_mismatches_count{job="zookeeper"} > 0
        labels: { severity: critical }
        annotations: { summary: "The tree of {{ $labels.instance }} differs from the leader's" }
      - alert: ZooKeeperSequenceCounterHigh
        expr: sequence_counter_max{job="zookeeper"} >= 2 ^ 30
        labels: { severity: warning }
        annotations: { summary: "A sequence counter is running out; the log of {{ $labels.instance }} names its node" }
