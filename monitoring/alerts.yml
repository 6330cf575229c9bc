# Alerts for clusters of raftwright. A job of Prometheus is one cluster, and its name begins with
# "raftwright"; the label "node" is what a node is called. The rules are tested by alerts.test.yml:
#
#     promtool test rules monitoring/alerts.test.yml
#
# Severity: critical, clients get no answers or soon will not; warning, look today; info, know of it.

groups:
  - name: raftwright
    rules:
      # Maelstrom and the bench end a run by killing its nodes. Only their nodes have this label.
      # The range is longer than that of any alert, because the next run replaces the targets.
      - record: test_run:raftwright_ended
        expr: |-
          group by (job, test_run) (max_over_time(up{job=~"raftwright.*",test_run!=""}[20m]))
          unless on (job, test_run) up == 1

      - alert: RaftwrightNoLeader
        expr: |-
          max by (job, test_run) (raft_has_leader{job=~"raftwright.*"}) == 0
          unless on (job, test_run) test_run:raftwright_ended
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.job }} has no leader'
          description: >-
            No node that can be reached knows a leader, so nothing is read or written. Look at
            RaftwrightMemberDown first: without a majority of the voters there is no leader. If they
            are up, raft_elections_started_total tells how far elections get: only pre-votes mean
            that nodes do not reach each other; the page of a node says whose votes it lacks.

      - alert: RaftwrightTwoLeadersInOneTerm
        expr: |-
          count by (job) (
            (raft_is_leader{job=~"raftwright.*"} == 1)
            and on (job, instance)
            (raft_term == on (job) group_left () max by (job) (raft_term))
          ) > 1
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.job }} has {{ $value }} leaders in its newest term'
          description: >-
            Raft rules this out as long as every node keeps what it has promised. Stop the clients,
            and find out which node has lost its term and vote: one that was started without its
            data directory, with that of another node, or from a copy; or nodes of two clusters that
            are scraped as one job. Keep the data directories as they are.

      - alert: RaftwrightTwoLeaders
        expr: sum by (job) (raft_is_leader{job=~"raftwright.*"}) > 1
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.job }} has {{ $value }} nodes that take themselves for leader'
          description: >-
            A leader that was replaced learns of it within an election timeout, or steps down because
            it hears no quorum. Here one has done neither for half a minute. It cannot commit
            anything, but its clients wait: see whether it is paused, or its clock stands still.

      - alert: RaftwrightMemberDown
        expr: |-
          up{job=~"raftwright.*"} == 0
          unless on (job, test_run) test_run:raftwright_ended
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.node }} of {{ $labels.job }} is down'
          description: >-
            {{ $labels.instance }} does not answer. Start the node again with its data directory, or
            see why it stands still. A cluster goes on while a majority of its voters is up. When the
            node is gone for good, take it out of the membership and delete its target file.

      - alert: RaftwrightNodeWithoutLeader
        expr: |-
          raft_has_leader{job=~"raftwright.*"} == 0
          and on (job) max by (job) (raft_has_leader) == 1
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.node }} of {{ $labels.job }} knows no leader, others do'
          description: >-
            The node is cut off from the leader, or is no member any more. Its clients are refused.
            Compare raft_peer_last_contact_timestamp_seconds on both sides, and see the network
            between the nodes.

      - alert: RaftwrightManyLeaderChanges
        expr: |-
          max by (job, test_run) (increase(raft_leader_changes_seen_total{job=~"raftwright.*"}[15m])) > 5
          unless on (job, test_run) test_run:raftwright_ended
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.job }} has changed its leader {{ $value | printf "%.0f" }} times in 15 minutes'
          description: >-
            Each change costs clients an election timeout. raft_step_downs_total says why leaders
            end: "quorum_lost" points to the network, "higher_term" to nodes that were held up. See
            raft_tick_delay_seconds and raft_wal_fsync_duration_seconds of the nodes that led.

      - alert: RaftwrightStoppedForGood
        expr: |-
          sum by (job, test_run, instance, node) (raft_state{job=~"raftwright.*"}) == 0
          unless on (job, test_run) test_run:raftwright_ended
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.node }} of {{ $labels.job }} has stopped for good'
          description: >-
            Its store has failed, or a rule of the protocol was broken; the process runs on and
            refuses everything. Its stderr and its page say why. Mend the disk, look at the
            data with "raftwright wal", and start the node again.

      - alert: RaftwrightLogRepaired
        expr: |-
          raft_wal_repairs_total{job=~"raftwright.*"} > 0
          and on (job, instance) time() - process_start_time_seconds < 900
        labels: {severity: info}
        annotations:
          summary: '{{ $labels.node }} of {{ $labels.job }} has repaired its log'
          description: >-
            A crash had left half a write, and the start has cut it off. Nothing that was
            acknowledged is lost. When this comes without a crash, look at the disk.

      - alert: RaftwrightRestarts
        expr: |-
          changes(process_start_time_seconds{job=~"raftwright.*"}[15m]) > 2
          unless on (job, test_run) test_run:raftwright_ended
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.node }} of {{ $labels.job }} was started {{ $value }} times in 15 minutes'
          description: The node does not stay up. The last lines of its stderr say what ends it.

      - alert: RaftwrightSlowFsync
        expr: |-
          histogram_quantile(0.99, sum by (job, test_run, instance, node, le) (
            rate(raft_wal_fsync_duration_seconds_bucket{job=~"raftwright.*"}[5m]))) > 0.1
          unless on (job, test_run) test_run:raftwright_ended
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'the disk of {{ $labels.node }} of {{ $labels.job }} is slow'
          description: >-
            One sync of the log in a hundred takes more than {{ $value | humanizeDuration }}. Nothing
            is acknowledged before it is on a majority of disks, and a slow sync can cost an
            election. See what else writes to that disk; "make bench-storage" measures it.

      - alert: RaftwrightSlowCommits
        expr: |-
          histogram_quantile(0.99, sum by (job, test_run, instance, node, le) (
            rate(raft_commit_duration_seconds_bucket{job=~"raftwright.*"}[5m]))) > 0.25
          unless on (job, test_run) test_run:raftwright_ended
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'commits of {{ $labels.job }} are slow'
          description: >-
            At the leader {{ $labels.node }}, one in a hundred takes more than
            {{ $value | humanizeDuration }}. Compare raft_wal_fsync_duration_seconds of all nodes
            with raft_peer_round_trip_time_seconds: the quicker half of the nodes decides.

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
            raft_proposals_failed_total says why: "overloaded" means more than the cluster can
            commit, "not_leader" and "superseded" that leaders change.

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
            Clients get errors. Code 11 was refused and can be tried again, code 0 had no answer in
            time, code 13 is a fault of the node. Group kv_requests_total by node and code.

      - alert: RaftwrightFollowerLags
        expr: |-
          raft_last_log_index{job=~"raftwright.*"}
          - on (job, instance) group_right () raft_peer_match_index > 1000
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.peer }} of {{ $labels.job }} lags by {{ $value }} entries'
          description: >-
            The leader {{ $labels.node }} cannot keep it up to date. raft_peer_state says how it is
            served: "probe" means that it does not answer, "snapshot" that it was away for too long.
            Its disk and its processor are the next to look at. If it is lost as well, so is what
            only the others have.

      - alert: RaftwrightSlowLink
        expr: avg_over_time(raft_link_backlog_seconds{job=~"raftwright.*"}[5m]) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'the link from {{ $labels.node }} to {{ $labels.peer }} of {{ $labels.job }} is too slow'
          description: >-
            Entries wait {{ $value | humanizeDuration }} on average before they arrive. Give the link
            more than raft_link_bandwidth_bytes_per_second, check it for lost packets, or write
            fewer bytes.

      - alert: RaftwrightApplyingLags
        expr: raft_commit_index{job=~"raftwright.*"} - raft_applied_index > 1000
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.node }} of {{ $labels.job }} has {{ $value }} entries to apply'
          description: >-
            Reads at this node wait. Its processor is busy: see raft_apply_duration_seconds and
            process_cpu_seconds_total.

      - alert: RaftwrightNoSnapshots
        expr: raft_applied_index{job=~"raftwright.*"} - raft_snapshot_last_index > 300000
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.node }} of {{ $labels.job }} takes no snapshots'
          description: >-
            One is due every 100,000 entries or 64 MiB. Without them the log grows until memory or
            disk are full. The node's stderr says whether the disk refuses them.

      - alert: RaftwrightBackupOverdue
        expr: |-
          raftwright_backup_interval_seconds{job=~"raftwright.*"}
          unless raftwright_backup_age_seconds < 2 * raftwright_backup_interval_seconds
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.node }} of {{ $labels.job }} has no recent backup'
          description: >-
            Its directory has no good backup of the last two intervals. The member's log and
            "raftwright ctl doctor" name the cause and the remedy.

      - alert: RaftwrightHeldUp
        expr: |-
          histogram_quantile(0.99, sum by (job, test_run, instance, node, le) (
            rate(raft_tick_delay_seconds_bucket{job=~"raftwright.*"}[5m]))) > 0.1
          unless on (job, test_run) test_run:raftwright_ended
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.node }} of {{ $labels.job }} is held up'
          description: >-
            Its clock is served {{ $value | humanizeDuration }} late, one time in a hundred. That is
            of the order of an election timeout, so it may cost an election. The machine is
            overloaded, or the process collects garbage: see nodejs_gc_duration_seconds.

      - alert: RaftwrightNearFileLimit
        expr: process_open_fds{job=~"raftwright.*"} / process_max_fds > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.node }} of {{ $labels.job }} has {{ $value | humanizePercentage }} of the files that it may open'
          description: >-
            Beyond the limit it can open no segment of its log, and stops. Raise the limit
            (ulimit -n), and see which files are open in /proc/PID/fd.

      - alert: RaftwrightMetricsLost
        expr: |-
          (increase(metrics_read_errors_total{job=~"raftwright.*"}[15m]) > 0
          or increase(metrics_label_combinations_refused_total{job=~"raftwright.*"}[15m]) > 0)
          unless on (job, test_run) test_run:raftwright_ended
        labels: {severity: info}
        annotations:
          summary: '{{ $labels.node }} of {{ $labels.job }} does not show all of {{ $labels.family }}'
          description: >-
            What dashboard and alerts say of this family is not all there is. Please report it.
