# Prometheus rules for one ensemble, or a single server, that is scraped as the job "zookeeper".
# Each runbook is a page of the manual, which is in the package.
groups:
  - name: zookeeper
    rules:
      - alert: ZooKeeperQuorumLost
        # A single server that serves has uptime, but no quorum_size. It counts only if it is alone in the job: several
        # may be members that have started without their server.N lines.
        expr: >-
          absent(leader_uptime{job="zookeeper"})
          unless on () ((uptime{job="zookeeper"} unless quorum_size) and on () count(up{job="zookeeper"}) == 1)
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: No server is the leader, or the single server does not serve
          runbook: docs/runbooks/not-serving.md
      - alert: ZooKeeperFollowerMissing
        expr: synced_followers{job="zookeeper"} < quorum_size - 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: A voting member is not in sync with the leader
          runbook: docs/runbooks/not-serving.md
      - alert: ZooKeeperMemberWaits
        expr: waiting{job="zookeeper"} > 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} does not serve; vivarium status says why"
          runbook: docs/runbooks/not-serving.md
      - alert: ZooKeeperTwoEnsembles
        expr: two_ensembles{job="zookeeper"} > 0
        labels: { severity: critical }
        annotations:
          summary: Clients may be using an empty tree while a member has the data; see vivarium status
          runbook: docs/runbooks/two-ensembles.md
      - alert: ZooKeeperLossAccepted
        expr: time() - (loss_accepted_timestamp_seconds{job="zookeeper"} > 0) < 3600
        labels: { severity: critical }
        annotations:
          summary: "The ensemble of {{ $labels.instance }} may have given up acknowledged writes; see vivarium status"
          runbook: docs/runbooks/lost-quorum.md#after-a-loss
      - alert: ZooKeeperRepair
        # A repair at a start shows no increase. The count of the event loop's samples shows that start.
        expr: >
          increase(repairs_started{job="zookeeper"}[1h]) > 0
          or (repairs_started{job="zookeeper"} > 0 unless last_over_time(repairs_started[1d] offset 1h))
          or (repairs_started{job="zookeeper"} > 0 and resets(event_loop_lag_ms_count[1h]) > 0)
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has lost data, and needs or has had a repair"
          runbook: docs/runbooks/damaged-data.md#repair-from-the-leader
      - alert: ZooKeeperRepairUnfinished
        expr: repairs_started{job="zookeeper"} > repairs_finished
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} does not vote until it is repaired"
          runbook: docs/runbooks/not-serving.md
      - alert: ZooKeeperFilesLost
        # A loss before the first scrape shows no increase.
        expr: >
          increase(lost_files_count{job="zookeeper"}[1h]) > 0
          or (lost_files_count{job="zookeeper"} > 0 unless last_over_time(lost_files_count[1d] offset 1h))
        labels: { severity: warning }
        annotations:
          summary: "Another process has changed files that {{ $labels.instance }} needs for a restart"
          runbook: docs/runbooks/removed-files.md
      - alert: ZooKeeperFilesIncomplete
        expr: files_incomplete{job="zookeeper"} > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} takes no writes, and may have data only in its memory; do not restart it yet"
          runbook: docs/runbooks/removed-files.md
      - alert: ZooKeeperHistorySetAside
        # The last value counts while the server restarts. Releases before 0.9.0 have only the counter, which a restart resets.
        expr: >-
          last_over_time(set_aside_files_bytes{job="zookeeper"}[15m]) > 0
          or (histories_set_aside{job="zookeeper"} > 0 unless set_aside_files_bytes)
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has set aside data that the ensemble may lack; see vivarium data kept"
          runbook: docs/runbooks/kept-files.md
      - alert: ZooKeeperFilesKept
        # Ordinary after a fail-over under load. After a quorum went back to older volumes, these are the lost writes.
        expr: delta(kept_files_bytes{job="zookeeper"}[1h]) > 0
        labels: { severity: info }
        annotations:
          summary: "{{ $labels.instance }} has kept transactions; see vivarium data kept"
          runbook: docs/runbooks/kept-files.md#kinds-of-kept-files
      - alert: ZooKeeperKeptFilesLarge
        expr: kept_files_bytes{job="zookeeper"} > 2 ^ 30
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} keeps {{ $value | humanize1024 }}B; see vivarium data kept"
          runbook: docs/runbooks/kept-files.md#kinds-of-kept-files
      - alert: ZooKeeperSlowFsync
        expr: fsynctime{job="zookeeper", quantile="0.99"} > 100
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "fsync takes {{ $value }} ms on {{ $labels.instance }}"
          runbook: docs/runbooks/slow-requests.md
      - alert: ZooKeeperWritersWait
        # A burst makes writers wait for moments.
        expr: rate(write_waits_count{job="zookeeper"}[2m]) > 0 or waiting_writers{job="zookeeper"} > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Clients of {{ $labels.instance }} send more writes than the ensemble commits"
          runbook: docs/runbooks/overload.md#writers-wait
      - alert: ZooKeeperMemberDropped
        expr: increase(learner_drop_count{job="zookeeper"}[30m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "The leader {{ $labels.instance }} has dropped a member; its log says which, and why"
          runbook: docs/runbooks/overload.md#a-member-is-dropped
      - alert: ZooKeeperElectionsRepeat
        # Each leader has a new epoch. A rolling restart causes elections too, and resets the counter of each member.
        expr: >-
          max_over_time(epochs_left{job="zookeeper"}[30m]) - epochs_left >= 3
          unless resets(event_loop_lag_ms_count[30m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has seen three elections or more in half an hour"
          runbook: docs/runbooks/overload.md#elections-repeat
      - alert: ZooKeeperTreeFull
        expr: increase(tree_growth_refused_count{job="zookeeper"}[10m]) > 0
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} refuses writes that would enlarge the tree"
          runbook: docs/runbooks/resources.md#a-full-tree
      - alert: ZooKeeperTreeLarge
        expr: >-
          tree_copy_bytes{job="zookeeper"} > 0.8 * tree_limit_bytes
          or acl_bytes{job="zookeeper"} > 0.8 * acl_limit_bytes
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The tree of {{ $labels.instance }} nears the size at which it stops growing"
          runbook: docs/runbooks/resources.md#a-full-tree
      - alert: ZooKeeperDigestMismatch
        # While the trees differ, every transaction counts.
        expr: >
          increase(digest_mismatches_count{job="zookeeper"}[1h]) > 0
          or (digest_mismatches_count{job="zookeeper"} > 0 unless last_over_time(digest_mismatches_count[1d] offset 1h))
        labels: { severity: critical }
        annotations:
          summary: "The tree of {{ $labels.instance }} differs from the leader's"
          runbook: docs/runbooks/damaged-data.md#a-digest-mismatch
      - alert: ZooKeeperSequenceCounterHigh
        expr: sequence_counter_max{job="zookeeper"} >= 2 ^ 30
        labels: { severity: warning }
        annotations:
          summary: "A sequence counter is running out; the log of {{ $labels.instance }} names its node"
          runbook: docs/runbooks/resources.md#sequence-counters
      - alert: ZooKeeperServerDown
        expr: up{job="zookeeper"} == 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} does not answer; if it has exited, its last message says why"
          runbook: docs/operate/monitoring.md#logs-signals-and-exit-codes
      - alert: ZooKeeperDiskLow
        # A trend needs an hour of values, or the first log of a new server would look like one.
        expr: >-
          log_volume_free_bytes{job="zookeeper"} < log_volume_size_bytes / 5
          or snapshot_volume_free_bytes{job="zookeeper"} < snapshot_volume_size_bytes / 5
          or (predict_linear(log_volume_free_bytes{job="zookeeper"}[1h], 4 * 3600) < 0 and log_volume_free_bytes offset 1h)
          or (predict_linear(snapshot_volume_free_bytes{job="zookeeper"}[1h], 4 * 3600) < 0 and snapshot_volume_free_bytes offset 1h)
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "A volume of {{ $labels.instance }} is running out of space"
          runbook: docs/runbooks/resources.md#a-full-disk
      - alert: ZooKeeperDiskFull
        expr: >-
          log_volume_free_bytes{job="zookeeper"} < 2 ^ 20
          or snapshot_volume_free_bytes{job="zookeeper"} < 2 ^ 20
          or increase(disk_full_count{job="zookeeper"}[10m]) > 0
        labels: { severity: critical }
        annotations:
          summary: "A volume of {{ $labels.instance }} is full"
          runbook: docs/runbooks/resources.md#a-full-disk
      - alert: ZooKeeperMemoryLow
        expr: memory_used_bytes{job="zookeeper"} + tree_copy_bytes > 0.8 * memory_limit_bytes
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is running out of memory, and may have no room for a backup"
          runbook: docs/runbooks/resources.md#memory
      - alert: ZooKeeperHeapLow
        expr: heap_used_bytes{job="zookeeper"} > 0.6 * heap_limit_bytes
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The JavaScript heap of {{ $labels.instance }} is running out"
          runbook: docs/runbooks/resources.md#memory
      - alert: ZooKeeperDescriptorsLow
        expr: open_file_descriptor_count{job="zookeeper"} > 0.6 * (max_file_descriptor_count > 0)
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is running out of file descriptors"
          runbook: docs/runbooks/resources.md#file-descriptors
      - alert: ZooKeeperCertificateExpires
        expr: certificates_expiring{job="zookeeper"} > 0
        labels: { severity: warning }
        annotations:
          summary: "A certificate expires soon, or has expired; the log of {{ $labels.instance }} names it"
          runbook: docs/operate/security.md#certificates-that-expire
      - alert: ZooKeeperPasswordsPublic
        # A rolling upgrade or downgrade needs them for a while.
        expr: public_session_passwords{job="zookeeper"} > 0
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: "A client of {{ $labels.instance }} can take over another's session; vivarium status says why"
          runbook: docs/operate/security.md#session-passwords
      - alert: ZooKeeperEpochHigh
        expr: epochs_left{job="zookeeper"} < 2 ^ 20
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has used half of the epochs"
          runbook: docs/runbooks/resources.md#epochs
