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
