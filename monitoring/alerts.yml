# Alerts for raftwright clusters. Each Prometheus job is one cluster, and its name must begin with
# "raftwright". The label "node" is the node's name. The rules are tested by alerts.test.yml:
#
#     promtool test rules monitoring/alerts.test.yml
#
# Severity: critical means a current or imminent outage; warning needs attention today; info needs no action.
#
# The threshold of a quantile must be a bucket bound. Within a bucket, histogram_quantile only interpolates,
# and the alert would fire for latencies below the threshold.

groups:
  - name: raftwright
    rules:
      # Maelstrom and the test harness end a run by killing its nodes. Only their nodes have a test_run label.
      # The 20m range exceeds that of every alert, so a run stays silenced after the next one replaces its targets.
      - record: test_run:raftwright_ended
        expr: |-
          group by (job, test_run) (max_over_time(up{job=~"raftwright.*",test_run!=""}[20m]))
          unless on (job, test_run) up == 1

      - alert: RaftwrightNoLeader
        expr: |-
          max by (job, test_run) (raft_has_leader{job=~"raftwright.*"} or up{job=~"raftwright.*"} == 0) == 0
          unless on (job, test_run) test_run:raftwright_ended
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.job }} has no leader'
          description: >-
            No reachable node has a leader, so reads and writes fail. Check RaftwrightMemberDown first:
            an election needs a majority of the voters. If they are up, check
            raft_elections_started_total: pre-votes without votes mean that the nodes cannot reach each
            other. Each node's status page lists the missing votes.

      # A test run reuses the ports of the previous one, so its nodes may at first be scraped with that run's label.
      - alert: RaftwrightTwoLeadersInOneTerm
        expr: |-
          count by (job, test_run) (
            (raft_is_leader{job=~"raftwright.*"} == 1)
            and (raft_term == on (job, test_run) group_left () max by (job, test_run) (raft_term))
            unless time() - process_start_time_seconds{test_run!=""} < 20
          ) > 1
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.job }} has {{ $value }} leaders in its newest term'
          description: >-
            Split brain. Raft prevents this unless a node loses its persisted term and vote. Stop the
            clients, and look for a node that was started without its data directory, with another
            node's, or from a copy. Also check whether two clusters are scraped as one job. Do not
            modify the data directories.

      - alert: RaftwrightTwoLeaders
        expr: sum by (job, test_run) (raft_is_leader{job=~"raftwright.*"}) > 1
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.job }} has {{ $value }} nodes that claim to be leader'
          description: >-
            A deposed leader normally steps down within an election timeout, when it sees a higher term
            or loses its quorum. One has not done so for 30 seconds. It cannot commit anything, but its
            clients wait. Check whether its process is paused or its clock has stopped.

      - alert: RaftwrightMemberDown
        expr: |-
          up{job=~"raftwright.*"} == 0
          unless on (job, test_run) test_run:raftwright_ended
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.node }} of {{ $labels.job }} is down'
          description: >-
            {{ $labels.instance }} does not respond. Restart the node with its data directory, or find
            out why it hangs. The cluster stays available while a majority of its voters is up. If the
            node is permanently lost, remove it from the membership and delete its target file.

      - alert: RaftwrightNodeWithoutLeader
        expr: |-
          raft_has_leader{job=~"raftwright.*"} == 0
          and on (job) max by (job) (raft_has_leader) == 1
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.node }} of {{ $labels.job }} has no leader, but other nodes have one'
          description: >-
            The node is partitioned from the leader, or is no longer a member, and rejects client
            requests. Compare raft_peer_last_contact_timestamp_seconds on both sides, and check the
            network between the nodes.

      - alert: RaftwrightManyLeaderChanges
        expr: |-
          max by (job, test_run) (increase(raft_leader_changes_seen_total{job=~"raftwright.*"}[15m])) > 5
          unless on (job, test_run) test_run:raftwright_ended
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.job }} has changed its leader {{ $value | printf "%.0f" }} times in 15 minutes'
          description: >-
            Each change delays clients by an election timeout. raft_step_downs_total gives the reason:
            "quorum_lost" points to the network, "higher_term" to stalled nodes. Check
            raft_tick_delay_seconds and raft_wal_fsync_duration_seconds on the former leaders.

      - alert: RaftwrightStoppedForGood
        expr: |-
          sum by (job, test_run, instance, node) (raft_state{job=~"raftwright.*"}) == 0
          unless on (job, test_run) test_run:raftwright_ended
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.node }} of {{ $labels.job }} has stopped permanently'
          description: >-
            The node's storage has failed, or a protocol invariant was violated. The process keeps
            running, but rejects all requests. Its stderr and status page give the cause. Fix the disk,
            inspect the data with "raftwright wal", and restart the node.

      - alert: RaftwrightDamaged
        expr: raft_damaged{job=~"raftwright.*"} == 1 or raftwright_damaged{job=~"raftwright.*"} == 1
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.node }} of {{ $labels.job }} has a corrupt file'
          description: >-
            The cluster has one intact replica fewer until the node is repaired or replaced. For the
            store, "raftwright ctl doctor" gives the file and the remedy; for a library node, explain()
            does. Check the disk.

      - alert: RaftwrightStatesDiffer
        expr: increase(raft_divergences_total{job=~"raftwright.*"}[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.node }} of {{ $labels.job }} has found that the states of nodes differ'
          description: >-
            The state machine is nondeterministic, or the nodes run different code. The process warnings
            and explain() say which nodes differ, and whether one has diverged and stopped.

      - alert: RaftwrightLogRepaired
        expr: |-
          raft_wal_repairs_total{job=~"raftwright.*"} > 0
          and on (job, instance) time() - process_start_time_seconds < 900
        labels: {severity: info}
        annotations:
          summary: '{{ $labels.node }} of {{ $labels.job }} has repaired its log'
          description: >-
            The node truncated a torn write at startup. No acknowledged write was lost. If there was no
            crash, check the disk.

      # A node may restart at another address, which changes its instance label.
      - alert: RaftwrightRestarts
        expr: |-
          changes(max without (instance) (process_start_time_seconds{job=~"raftwright.*"})[15m:5s]) > 2
          unless on (job, test_run) test_run:raftwright_ended
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.node }} of {{ $labels.job }} was started {{ $value }} times in 15 minutes'
          description: The node keeps restarting. Check the last lines of its stderr for the cause.

      - alert: RaftwrightSlowFsync
        expr: |-
          histogram_quantile(0.99, sum by (job, test_run, instance, node, le) (
            rate(raft_wal_fsync_duration_seconds_bucket{job=~"raftwright.*"}[5m]))) > 0.096
          unless on (job, test_run) test_run:raftwright_ended
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'the disk of {{ $labels.node }} of {{ $labels.job }} is slow'
          description: >-
            The 99th percentile of WAL fsync latency is {{ $value | humanizeDuration }}. Writes are
            acknowledged only after a majority has synced them, and a slow fsync can trigger an
            election. Check what else writes to that disk; "make bench-storage" measures it.

      - alert: RaftwrightSlowCommits
        expr: |-
          histogram_quantile(0.99, sum by (job, test_run, instance, node, le) (
            rate(raft_commit_duration_seconds_bucket{job=~"raftwright.*"}[5m]))) > 0.256
          unless on (job, test_run) test_run:raftwright_ended
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'commits of {{ $labels.job }} are slow'
          description: >-
            The 99th percentile of commit latency at the leader {{ $labels.node }} is
            {{ $value | humanizeDuration }}. Compare raft_wal_fsync_duration_seconds of all nodes with
            raft_peer_round_trip_time_seconds: the fastest majority determines the latency.

      - alert: RaftwrightFailingProposals
        expr: |-
          sum by (job, test_run) (rate(raft_proposals_failed_total{job=~"raftwright.*"}[5m]))
          / sum by (job, test_run) (rate(raft_proposals_total{job=~"raftwright.*"}[5m])) > 0.05
          and sum by (job, test_run) (rate(raft_proposals_failed_total{job=~"raftwright.*"}[5m])) > 0.1
          unless on (job, test_run) test_run:raftwright_ended
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: '{{ $value | humanizePercentage }} of the proposals of {{ $labels.job }} fail'
          description: >-
            raft_proposals_failed_total gives the reason: "overloaded" means that the load exceeds the
            cluster's throughput; "not_leader" and "superseded" indicate leader changes.

      - alert: RaftwrightFailingRequests
        expr: |-
          sum by (job, test_run) (rate(kv_requests_total{job=~"raftwright.*",code!~"ok|20|22"}[5m]))
          / sum by (job, test_run) (rate(kv_requests_total{job=~"raftwright.*"}[5m])) > 0.05
          unless on (job, test_run) test_run:raftwright_ended
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: '{{ $value | humanizePercentage }} of the requests to {{ $labels.job }} fail'
          description: >-
            Clients get errors. Code 11 is a rejection that can be retried, code 0 a timeout, and code
            13 an internal error. Group kv_requests_total by node and code.

      - alert: RaftwrightFollowerLags
        expr: |-
          raft_last_log_index{job=~"raftwright.*"}
          - ignoring (peer) group_right () raft_peer_match_index > 1000
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.peer }} of {{ $labels.job }} lags by {{ $value }} entries'
          description: >-
            The follower is not keeping up with the leader {{ $labels.node }}. Check raft_peer_state:
            "probe" means that it does not respond, and "snapshot" that it needs compacted entries. Then
            check its disk and CPU. Until it catches up, recent entries have one replica fewer.

      - alert: RaftwrightSlowLink
        expr: avg_over_time(raft_link_backlog_seconds{job=~"raftwright.*"}[5m]) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'the link from {{ $labels.node }} to {{ $labels.peer }} of {{ $labels.job }} is too slow'
          description: >-
            Entries are queued for {{ $value | humanizeDuration }} on average. Raise the link's
            bandwidth above raft_link_bandwidth_bytes_per_second, check it for packet loss, or write
            fewer bytes.

      - alert: RaftwrightApplyingLags
        expr: raft_commit_index{job=~"raftwright.*"} - raft_applied_index > 1000
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.node }} of {{ $labels.job }} has {{ $value }} entries to apply'
          description: >-
            Reads at this node are delayed because its CPU is busy. Check raft_apply_duration_seconds
            and process_cpu_seconds_total.

      - alert: RaftwrightNoSnapshots
        expr: raft_applied_index{job=~"raftwright.*"} - raft_snapshot_last_index > 300000
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.node }} of {{ $labels.job }} takes no snapshots'
          description: >-
            A snapshot is due every 100,000 entries or 64 MiB. Without snapshots, the log grows until
            memory or disk is full. Check the node's stderr for disk errors.

      - alert: RaftwrightBackupOverdue
        expr: |-
          raftwright_backup_interval_seconds{job=~"raftwright.*"}
          unless raftwright_backup_age_seconds < 2 * raftwright_backup_interval_seconds
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.node }} of {{ $labels.job }} has no recent backup'
          description: >-
            The backup directory has no valid backup from the last two intervals. The member's log and
            "raftwright ctl doctor" give the cause and the remedy.

      - alert: RaftwrightLowSpace
        expr: |-
          etcd_mvcc_db_total_size_in_bytes{job=~"raftwright.*"} > 0.8 * etcd_server_quota_backend_bytes
          or raftwright_disk_spare_bytes{job=~"raftwright.*"} < raftwright_disk_reserve_bytes
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.node }} of {{ $labels.job }} may soon refuse puts'
          description: >-
            The state exceeds 80 % of the quota, or the disk has less space left for puts than the member
            reserves. Delete keys and compact, raise the quota, or add disk space, before NOSPACE is raised.

      - alert: RaftwrightHeldUp
        expr: |-
          histogram_quantile(0.99, sum by (job, test_run, instance, node, le) (
            rate(raft_tick_delay_seconds_bucket{job=~"raftwright.*"}[5m]))) > 0.096
          unless on (job, test_run) test_run:raftwright_ended
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.node }} of {{ $labels.job }} has event loop stalls'
          description: >-
            The 99th percentile of Raft tick delay is {{ $value | humanizeDuration }}. That is close to
            an election timeout, so it may trigger an election. The host is overloaded, or garbage
            collection pauses the process: see nodejs_gc_duration_seconds.

      - alert: RaftwrightNearFileLimit
        expr: process_open_fds{job=~"raftwright.*"} / process_max_fds > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.node }} of {{ $labels.job }} uses {{ $value | humanizePercentage }} of its file descriptor limit'
          description: >-
            At the limit, the node cannot open a log segment, and stops. Raise the limit (ulimit -n),
            and check which files are open in /proc/PID/fd.

      - alert: RaftwrightMetricsLost
        expr: |-
          (increase(metrics_read_errors_total{job=~"raftwright.*"}[15m]) > 0
          or increase(metrics_label_combinations_refused_total{job=~"raftwright.*"}[15m]) > 0)
          unless on (job, test_run) test_run:raftwright_ended
        labels: {severity: info}
        annotations:
          summary: '{{ $labels.node }} of {{ $labels.job }} is dropping series of {{ $labels.family }}'
          description: >-
            The dashboard and alerts have incomplete data for this metric family. Please report this as
            a bug.
