# Each alert fires when it should, and is silent when it should not:
#
#     promtool test rules monitoring/alerts.test.yml

rule_files: [alerts.yml]
evaluation_interval: 15s

tests:
  - name: 'a healthy cluster, with an election and a few refusals now and then, raises no alert'
    interval: 15s
    input_series:
      - {series: 'up{job="raftwright",instance="127.0.0.1:9500",node="n0"}', values: '1+0x120'}
      - {series: 'raft_has_leader{job="raftwright",instance="127.0.0.1:9500",node="n0"}', values: '1+0x120'}
      - {series: 'raft_is_leader{job="raftwright",instance="127.0.0.1:9500",node="n0"}', values: '1+0x120'}
      - {series: 'raft_term{job="raftwright",instance="127.0.0.1:9500",node="n0"}', values: '4+0x120'}
      - {series: 'raft_leader_changes_seen_total{job="raftwright",instance="127.0.0.1:9500",node="n0"}', values: '2+0x40 3+0x79'}
      - {series: 'raft_state{job="raftwright",instance="127.0.0.1:9500",node="n0",state="leader"}', values: '1+0x120'}
      - {series: 'raft_state{job="raftwright",instance="127.0.0.1:9500",node="n0",state="follower"}', values: '0+0x120'}
      - {series: 'raft_wal_repairs_total{job="raftwright",instance="127.0.0.1:9500",node="n0",kind="torn_tail"}', values: '0+0x120'}
      - {series: 'process_start_time_seconds{job="raftwright",instance="127.0.0.1:9500",node="n0"}', values: '0+0x120'}
      - {series: 'raft_wal_fsync_duration_seconds_bucket{job="raftwright",instance="127.0.0.1:9500",node="n0",le="0.004"}', values: '0+98x120'}
      - {series: 'raft_wal_fsync_duration_seconds_bucket{job="raftwright",instance="127.0.0.1:9500",node="n0",le="0.064"}', values: '0+100x120'}
      - {series: 'raft_wal_fsync_duration_seconds_bucket{job="raftwright",instance="127.0.0.1:9500",node="n0",le="+Inf"}', values: '0+100x120'}
      - {series: 'raft_tick_delay_seconds_bucket{job="raftwright",instance="127.0.0.1:9500",node="n0",le="0.064"}', values: '0+1000x120'}
      - {series: 'raft_tick_delay_seconds_bucket{job="raftwright",instance="127.0.0.1:9500",node="n0",le="+Inf"}', values: '0+1001x120'}
      - {series: 'kv_requests_total{job="raftwright",instance="127.0.0.1:9500",node="n0",op="read",code="ok"}', values: '0+90x120'}
      - {series: 'kv_requests_total{job="raftwright",instance="127.0.0.1:9500",node="n0",op="cas",code="22"}', values: '0+60x120'}
      - {series: 'kv_requests_total{job="raftwright",instance="127.0.0.1:9500",node="n0",op="write",code="11"}', values: '0+1x120'}
      - {series: 'raft_commit_index{job="raftwright",instance="127.0.0.1:9500",node="n0"}', values: '1000+100x120'}
      - {series: 'raft_applied_index{job="raftwright",instance="127.0.0.1:9500",node="n0"}', values: '990+100x120'}
      - {series: 'raft_last_log_index{job="raftwright",instance="127.0.0.1:9500",node="n0"}', values: '1010+100x120'}
      - {series: 'raft_snapshot_last_index{job="raftwright",instance="127.0.0.1:9500",node="n0"}', values: '0+0x120'}
      - {series: 'process_open_fds{job="raftwright",instance="127.0.0.1:9500",node="n0"}', values: '40+0x120'}
      - {series: 'process_max_fds{job="raftwright",instance="127.0.0.1:9500",node="n0"}', values: '1024+0x120'}
      - {series: 'metrics_read_errors_total{job="raftwright",instance="127.0.0.1:9500",node="n0",family="raft_term"}', values: '0+0x120'}
      - {series: 'up{job="raftwright",instance="127.0.0.1:9501",node="n1"}', values: '1+0x120'}
      - {series: 'raft_has_leader{job="raftwright",instance="127.0.0.1:9501",node="n1"}', values: '1+0x120'}
      - {series: 'raft_is_leader{job="raftwright",instance="127.0.0.1:9501",node="n1"}', values: '0+0x120'}
      - {series: 'raft_term{job="raftwright",instance="127.0.0.1:9501",node="n1"}', values: '4+0x120'}
      - {series: 'raft_leader_changes_seen_total{job="raftwright",instance="127.0.0.1:9501",node="n1"}', values: '2+0x40 3+0x79'}
      - {series: 'raft_state{job="raftwright",instance="127.0.0.1:9501",node="n1",state="leader"}', values: '0+0x120'}
      - {series: 'raft_state{job="raftwright",instance="127.0.0.1:9501",node="n1",state="follower"}', values: '1+0x120'}
      - {series: 'raft_wal_repairs_total{job="raftwright",instance="127.0.0.1:9501",node="n1",kind="torn_tail"}', values: '0+0x120'}
      - {series: 'process_start_time_seconds{job="raftwright",instance="127.0.0.1:9501",node="n1"}', values: '0+0x120'}
      - {series: 'raft_wal_fsync_duration_seconds_bucket{job="raftwright",instance="127.0.0.1:9501",node="n1",le="0.004"}', values: '0+98x120'}
      - {series: 'raft_wal_fsync_duration_seconds_bucket{job="raftwright",instance="127.0.0.1:9501",node="n1",le="0.064"}', values: '0+100x120'}
      - {series: 'raft_wal_fsync_duration_seconds_bucket{job="raftwright",instance="127.0.0.1:9501",node="n1",le="+Inf"}', values: '0+100x120'}
      - {series: 'raft_tick_delay_seconds_bucket{job="raftwright",instance="127.0.0.1:9501",node="n1",le="0.064"}', values: '0+1000x120'}
      - {series: 'raft_tick_delay_seconds_bucket{job="raftwright",instance="127.0.0.1:9501",node="n1",le="+Inf"}', values: '0+1001x120'}
      - {series: 'kv_requests_total{job="raftwright",instance="127.0.0.1:9501",node="n1",op="read",code="ok"}', values: '0+90x120'}
      - {series: 'kv_requests_total{job="raftwright",instance="127.0.0.1:9501",node="n1",op="cas",code="22"}', values: '0+60x120'}
      - {series: 'kv_requests_total{job="raftwright",instance="127.0.0.1:9501",node="n1",op="write",code="11"}', values: '0+1x120'}
      - {series: 'raft_commit_index{job="raftwright",instance="127.0.0.1:9501",node="n1"}', values: '1000+100x120'}
      - {series: 'raft_applied_index{job="raftwright",instance="127.0.0.1:9501",node="n1"}', values: '990+100x120'}
      - {series: 'raft_last_log_index{job="raftwright",instance="127.0.0.1:9501",node="n1"}', values: '1010+100x120'}
      - {series: 'raft_snapshot_last_index{job="raftwright",instance="127.0.0.1:9501",node="n1"}', values: '0+0x120'}
      - {series: 'process_open_fds{job="raftwright",instance="127.0.0.1:9501",node="n1"}', values: '40+0x120'}
      - {series: 'process_max_fds{job="raftwright",instance="127.0.0.1:9501",node="n1"}', values: '1024+0x120'}
      - {series: 'metrics_read_errors_total{job="raftwright",instance="127.0.0.1:9501",node="n1",family="raft_term"}', values: '0+0x120'}
      - {series: 'up{job="raftwright",instance="127.0.0.1:9502",node="n2"}', values: '1+0x120'}
      - {series: 'raft_has_leader{job="raftwright",instance="127.0.0.1:9502",node="n2"}', values: '1+0x120'}
      - {series: 'raft_is_leader{job="raftwright",instance="127.0.0.1:9502",node="n2"}', values: '0+0x120'}
      - {series: 'raft_term{job="raftwright",instance="127.0.0.1:9502",node="n2"}', values: '4+0x120'}
      - {series: 'raft_leader_changes_seen_total{job="raftwright",instance="127.0.0.1:9502",node="n2"}', values: '2+0x40 3+0x79'}
      - {series: 'raft_state{job="raftwright",instance="127.0.0.1:9502",node="n2",state="leader"}', values: '0+0x120'}
      - {series: 'raft_state{job="raftwright",instance="127.0.0.1:9502",node="n2",state="follower"}', values: '1+0x120'}
      - {series: 'raft_wal_repairs_total{job="raftwright",instance="127.0.0.1:9502",node="n2",kind="torn_tail"}', values: '0+0x120'}
      - {series: 'process_start_time_seconds{job="raftwright",instance="127.0.0.1:9502",node="n2"}', values: '0+0x120'}
      - {series: 'raft_wal_fsync_duration_seconds_bucket{job="raftwright",instance="127.0.0.1:9502",node="n2",le="0.004"}', values: '0+98x120'}
      - {series: 'raft_wal_fsync_duration_seconds_bucket{job="raftwright",instance="127.0.0.1:9502",node="n2",le="0.064"}', values: '0+100x120'}
      - {series: 'raft_wal_fsync_duration_seconds_bucket{job="raftwright",instance="127.0.0.1:9502",node="n2",le="+Inf"}', values: '0+100x120'}
      - {series: 'raft_tick_delay_seconds_bucket{job="raftwright",instance="127.0.0.1:9502",node="n2",le="0.064"}', values: '0+1000x120'}
      - {series: 'raft_tick_delay_seconds_bucket{job="raftwright",instance="127.0.0.1:9502",node="n2",le="+Inf"}', values: '0+1001x120'}
      - {series: 'kv_requests_total{job="raftwright",instance="127.0.0.1:9502",node="n2",op="read",code="ok"}', values: '0+90x120'}
      - {series: 'kv_requests_total{job="raftwright",instance="127.0.0.1:9502",node="n2",op="cas",code="22"}', values: '0+60x120'}
      - {series: 'kv_requests_total{job="raftwright",instance="127.0.0.1:9502",node="n2",op="write",code="11"}', values: '0+1x120'}
      - {series: 'raft_commit_index{job="raftwright",instance="127.0.0.1:9502",node="n2"}', values: '1000+100x120'}
      - {series: 'raft_applied_index{job="raftwright",instance="127.0.0.1:9502",node="n2"}', values: '990+100x120'}
      - {series: 'raft_last_log_index{job="raftwright",instance="127.0.0.1:9502",node="n2"}', values: '1010+100x120'}
      - {series: 'raft_snapshot_last_index{job="raftwright",instance="127.0.0.1:9502",node="n2"}', values: '0+0x120'}
      - {series: 'process_open_fds{job="raftwright",instance="127.0.0.1:9502",node="n2"}', values: '40+0x120'}
      - {series: 'process_max_fds{job="raftwright",instance="127.0.0.1:9502",node="n2"}', values: '1024+0x120'}
      - {series: 'metrics_read_errors_total{job="raftwright",instance="127.0.0.1:9502",node="n2",family="raft_term"}', values: '0+0x120'}
      - {series: 'raft_commit_duration_seconds_bucket{job="raftwright",instance="127.0.0.1:9500",node="n0",le="0.016"}', values: '0+99x120'}
      - {series: 'raft_commit_duration_seconds_bucket{job="raftwright",instance="127.0.0.1:9500",node="n0",le="0.128"}', values: '0+100x120'}
      - {series: 'raft_commit_duration_seconds_bucket{job="raftwright",instance="127.0.0.1:9500",node="n0",le="+Inf"}', values: '0+100x120'}
      - {series: 'raft_proposals_total{job="raftwright",instance="127.0.0.1:9500",node="n0"}', values: '0+100x120'}
      - {series: 'raft_proposals_failed_total{job="raftwright",instance="127.0.0.1:9500",node="n0",reason="overloaded"}', values: '0+1x120'}
      - {series: 'raft_peer_match_index{job="raftwright",instance="127.0.0.1:9500",node="n0",peer="n1"}', values: '1000+100x120'}
      - {series: 'raft_peer_match_index{job="raftwright",instance="127.0.0.1:9500",node="n0",peer="n2"}', values: '900+100x120'}
    promql_expr_test:
      - expr: 'ALERTS'
        eval_time: 1m
        exp_samples: []
      - expr: 'ALERTS'
        eval_time: 10m
        exp_samples: []
      - expr: 'ALERTS'
        eval_time: 12m
        exp_samples: []
      - expr: 'ALERTS'
        eval_time: 30m
        exp_samples: []

  - name: 'RaftwrightNoLeader: fires when no node has a leader for longer than an election takes'
    interval: 15s
    input_series:
      - {series: 'raft_has_leader{job="raftwright",instance="127.0.0.1:9500",node="n0"}', values: '1 1 0+0x6 1+0x6'}
      - {series: 'raft_has_leader{job="raftwright",instance="127.0.0.1:9501",node="n1"}', values: '1 1 0+0x6 1+0x6'}
      - {series: 'raft_has_leader{job="raftwright",instance="127.0.0.1:9502",node="n2"}', values: '1 1 0+0x6 1+0x6'}
    promql_expr_test:
      - expr: 'ALERTS{alertname="RaftwrightNoLeader",alertstate="firing"}'
        eval_time: 15s
        exp_samples: []
      - expr: 'ALERTS{alertname="RaftwrightNoLeader",alertstate="firing"}'
        eval_time: 30s
        exp_samples: []
      - expr: 'ALERTS{alertname="RaftwrightNoLeader",alertstate="firing"}'
        eval_time: 1m
        exp_samples:
          - labels: >-
              ALERTS{alertname="RaftwrightNoLeader",alertstate="firing",severity="critical",job="raftwright"}
            value: 1
      - expr: 'ALERTS{alertname="RaftwrightNoLeader",alertstate="firing"}'
        eval_time: 2m30s
        exp_samples: []

  - name: 'RaftwrightTwoLeadersInOneTerm: does not count a deposed leader of an older term'
    interval: 15s
    input_series:
      - {series: 'raft_is_leader{job="raftwright",instance="127.0.0.1:9500",node="n0"}', values: '1+0x9'}
      - {series: 'raft_is_leader{job="raftwright",instance="127.0.0.1:9501",node="n1"}', values: '0 1+0x8'}
      - {series: 'raft_is_leader{job="raftwright",instance="127.0.0.1:9502",node="n2"}', values: '0+0x9'}
      - {series: 'raft_term{job="raftwright",instance="127.0.0.1:9500",node="n0"}', values: '4+0x4 5+0x5'}
      - {series: 'raft_term{job="raftwright",instance="127.0.0.1:9501",node="n1"}', values: '4 5+0x8'}
      - {series: 'raft_term{job="raftwright",instance="127.0.0.1:9502",node="n2"}', values: '5+0x9'}
    promql_expr_test:
      - expr: 'ALERTS{alertname="RaftwrightTwoLeadersInOneTerm",alertstate="firing"}'
        eval_time: 0s
        exp_samples: []
      - expr: 'ALERTS{alertname="RaftwrightTwoLeadersInOneTerm",alertstate="firing"}'
        eval_time: 15s
        exp_samples: []
      - expr: 'ALERTS{alertname="RaftwrightTwoLeadersInOneTerm",alertstate="firing"}'
        eval_time: 1m
        exp_samples: []
      - expr: 'ALERTS{alertname="RaftwrightTwoLeadersInOneTerm",alertstate="firing"}'
        eval_time: 1m15s
        exp_samples:
          - labels: >-
              ALERTS{alertname="RaftwrightTwoLeadersInOneTerm",alertstate="firing",severity="critical",job="raftwright"}
            value: 1

  - name: 'RaftwrightTwoLeadersInOneTerm: in a test run, waits until the targets of a new process are current'
    interval: 15s
    input_series:
      - {series: 'raft_is_leader{job="raftwright",instance="127.0.0.1:9500",node="n0",test_run="a"}', values: '1+0x9'}
      - {series: 'raft_is_leader{job="raftwright",instance="127.0.0.1:9501",node="n1",test_run="a"}', values: '0+0x3 1+0x5'}
      - {series: 'raft_term{job="raftwright",instance="127.0.0.1:9500",node="n0",test_run="a"}', values: '1+0x9'}
      - {series: 'raft_term{job="raftwright",instance="127.0.0.1:9501",node="n1",test_run="a"}', values: '1+0x9'}
      - {series: 'process_start_time_seconds{job="raftwright",instance="127.0.0.1:9501",node="n1",test_run="a"}', values: '0+0x3 57+0x5'}
    promql_expr_test:
      - expr: 'ALERTS{alertname="RaftwrightTwoLeadersInOneTerm",alertstate="firing"}'
        eval_time: 1m
        exp_samples: []
      - expr: 'ALERTS{alertname="RaftwrightTwoLeadersInOneTerm",alertstate="firing"}'
        eval_time: 1m30s
        exp_samples:
          - labels: >-
              ALERTS{alertname="RaftwrightTwoLeadersInOneTerm",alertstate="firing",severity="critical",job="raftwright",test_run="a"}
            value: 1

  - name: 'RaftwrightTwoLeaders: fires when the old leader does not step down'
    interval: 15s
    input_series:
      - {series: 'raft_is_leader{job="raftwright",instance="127.0.0.1:9500",node="n0"}', values: '1+0x8 0+0x4'}
      - {series: 'raft_is_leader{job="raftwright",instance="127.0.0.1:9501",node="n1"}', values: '0 0 1+0x10'}
      - {series: 'raft_is_leader{job="raftwright",instance="127.0.0.1:9502",node="n2"}', values: '0+0x12'}
    promql_expr_test:
      - expr: 'ALERTS{alertname="RaftwrightTwoLeaders",alertstate="firing"}'
        eval_time: 0s
        exp_samples: []
      - expr: 'ALERTS{alertname="RaftwrightTwoLeaders",alertstate="firing"}'
        eval_time: 45s
        exp_samples: []
      - expr: 'ALERTS{alertname="RaftwrightTwoLeaders",alertstate="firing"}'
        eval_time: 1m
        exp_samples:
          - labels: >-
              ALERTS{alertname="RaftwrightTwoLeaders",alertstate="firing",severity="warning",job="raftwright"}
            value: 1
      - expr: 'ALERTS{alertname="RaftwrightTwoLeaders",alertstate="firing"}'
        eval_time: 2m15s
        exp_samples: []

  - name: 'RaftwrightMemberDown: fires after several missed scrapes, but not after the first'
    interval: 15s
    input_series:
      - {series: 'up{job="raftwright",instance="127.0.0.1:9500",node="n0"}', values: '1+0x20'}
      - {series: 'up{job="raftwright",instance="127.0.0.1:9501",node="n1"}', values: '1 0 1 0+0x10'}
      - {series: 'up{job="raftwright",instance="127.0.0.1:9502",node="n2"}', values: '1+0x20'}
    promql_expr_test:
      - expr: 'ALERTS{alertname="RaftwrightMemberDown",alertstate="firing"}'
        eval_time: 15s
        exp_samples: []
      - expr: 'ALERTS{alertname="RaftwrightMemberDown",alertstate="firing"}'
        eval_time: 30s
        exp_samples: []
      - expr: 'ALERTS{alertname="RaftwrightMemberDown",alertstate="firing"}'
        eval_time: 1m
        exp_samples: []
      - expr: 'ALERTS{alertname="RaftwrightMemberDown",alertstate="firing"}'
        eval_time: 1m15s
        exp_samples:
          - labels: >-
              ALERTS{alertname="RaftwrightMemberDown",alertstate="firing",severity="warning",job="raftwright",instance="127.0.0.1:9501",node="n1"}
            value: 1

  - name: 'RaftwrightNodeWithoutLeader: fires for an isolated node while the others have a leader'
    interval: 15s
    input_series:
      - {series: 'raft_has_leader{job="raftwright",instance="127.0.0.1:9500",node="n0"}', values: '1+0x20'}
      - {series: 'raft_has_leader{job="raftwright",instance="127.0.0.1:9501",node="n1"}', values: '1+0x20'}
      - {series: 'raft_has_leader{job="raftwright",instance="127.0.0.1:9502",node="n2"}', values: '1 0+0x20'}
    promql_expr_test:
      - expr: 'ALERTS{alertname="RaftwrightNodeWithoutLeader",alertstate="firing"}'
        eval_time: 0s
        exp_samples: []
      - expr: 'ALERTS{alertname="RaftwrightNodeWithoutLeader",alertstate="firing"}'
        eval_time: 30s
        exp_samples: []
      - expr: 'ALERTS{alertname="RaftwrightNodeWithoutLeader",alertstate="firing"}'
        eval_time: 45s
        exp_samples:
          - labels: >-
              ALERTS{alertname="RaftwrightNodeWithoutLeader",alertstate="firing",severity="warning",job="raftwright",instance="127.0.0.1:9502",node="n2"}
            value: 1

  - name: 'RaftwrightNodeWithoutLeader: does not fire when no node has a leader'
    interval: 15s
    input_series:
      - {series: 'raft_has_leader{job="raftwright",instance="127.0.0.1:9500",node="n0"}', values: '0+0x20'}
      - {series: 'raft_has_leader{job="raftwright",instance="127.0.0.1:9501",node="n1"}', values: '0+0x20'}
      - {series: 'raft_has_leader{job="raftwright",instance="127.0.0.1:9502",node="n2"}', values: '0+0x20'}
    promql_expr_test:
      - expr: 'ALERTS{alertname="RaftwrightNodeWithoutLeader"}'
        eval_time: 2m
        exp_samples: []

  - name: 'RaftwrightManyLeaderChanges: fires for many changes, but not for one or two'
    interval: 15s
    input_series:
      - {series: 'raft_leader_changes_seen_total{job="raftwright",instance="127.0.0.1:9500",node="n0"}', values: '1+0x19 2+0x19 3+1x20 24+0x70'}
      - {series: 'raft_leader_changes_seen_total{job="raftwright",instance="127.0.0.1:9501",node="n1"}', values: '1+0x140'}
    promql_expr_test:
      - expr: 'ALERTS{alertname="RaftwrightManyLeaderChanges",alertstate="firing"}'
        eval_time: 5m
        exp_samples: []
      - expr: 'ALERTS{alertname="RaftwrightManyLeaderChanges",alertstate="firing"}'
        eval_time: 10m
        exp_samples: []
      - expr: 'ALERTS{alertname="RaftwrightManyLeaderChanges",alertstate="firing"}'
        eval_time: 14m
        exp_samples:
          - labels: >-
              ALERTS{alertname="RaftwrightManyLeaderChanges",alertstate="firing",severity="warning",job="raftwright"}
            value: 1
      - expr: 'ALERTS{alertname="RaftwrightManyLeaderChanges",alertstate="firing"}'
        eval_time: 34m
        exp_samples: []

  - name: 'RaftwrightStoppedForGood: fires when a node has no role'
    interval: 15s
    input_series:
      - {series: 'raft_state{job="raftwright",instance="127.0.0.1:9500",node="n0",state="leader"}', values: '1 1 0+0x5'}
      - {series: 'raft_state{job="raftwright",instance="127.0.0.1:9500",node="n0",state="follower"}', values: '0+0x7'}
      - {series: 'raft_state{job="raftwright",instance="127.0.0.1:9501",node="n1",state="follower"}', values: '1+0x7'}
    promql_expr_test:
      - expr: 'ALERTS{alertname="RaftwrightStoppedForGood",alertstate="firing"}'
        eval_time: 15s
        exp_samples: []
      - expr: 'ALERTS{alertname="RaftwrightStoppedForGood",alertstate="firing"}'
        eval_time: 30s
        exp_samples:
          - labels: >-
              ALERTS{alertname="RaftwrightStoppedForGood",alertstate="firing",severity="critical",job="raftwright",instance="127.0.0.1:9500",node="n0"}
            value: 1

  - name: 'RaftwrightLowSpace: fires near the quota, and when the disk is nearly full'
    interval: 1m
    input_series:
      - {series: 'etcd_mvcc_db_total_size_in_bytes{job="raftwright-etcd",instance="127.0.0.1:2379",node="n1"}', values: '81x10'}
      - {series: 'etcd_server_quota_backend_bytes{job="raftwright-etcd",instance="127.0.0.1:2379",node="n1"}', values: '100x10'}
      - {series: 'raftwright_disk_spare_bytes{job="raftwright-etcd",instance="127.0.0.1:2379",node="n1"}', values: '500x10'}
      - {series: 'raftwright_disk_reserve_bytes{job="raftwright-etcd",instance="127.0.0.1:2379",node="n1"}', values: '60x10'}
      - {series: 'etcd_mvcc_db_total_size_in_bytes{job="raftwright-etcd",instance="127.0.0.1:2379",node="n2"}', values: '10x10'}
      - {series: 'etcd_server_quota_backend_bytes{job="raftwright-etcd",instance="127.0.0.1:2379",node="n2"}', values: '100x10'}
      - {series: 'raftwright_disk_spare_bytes{job="raftwright-etcd",instance="127.0.0.1:2379",node="n2"}', values: '50x10'}
      - {series: 'raftwright_disk_reserve_bytes{job="raftwright-etcd",instance="127.0.0.1:2379",node="n2"}', values: '60x10'}
      - {series: 'etcd_mvcc_db_total_size_in_bytes{job="raftwright-etcd",instance="127.0.0.1:2379",node="n3"}', values: '79x10'}
      - {series: 'etcd_server_quota_backend_bytes{job="raftwright-etcd",instance="127.0.0.1:2379",node="n3"}', values: '100x10'}
      - {series: 'raftwright_disk_spare_bytes{job="raftwright-etcd",instance="127.0.0.1:2379",node="n3"}', values: '500x10'}
      - {series: 'raftwright_disk_reserve_bytes{job="raftwright-etcd",instance="127.0.0.1:2379",node="n3"}', values: '60x10'}
    promql_expr_test:
      - expr: 'ALERTS{alertname="RaftwrightLowSpace",alertstate="firing"}'
        eval_time: 4m
        exp_samples: []
      - expr: 'ALERTS{alertname="RaftwrightLowSpace",alertstate="firing"}'
        eval_time: 6m
        exp_samples:
          - labels: >-
              ALERTS{alertname="RaftwrightLowSpace",alertstate="firing",severity="warning",job="raftwright-etcd",instance="127.0.0.1:2379",node="n1"}
            value: 1
          - labels: >-
              ALERTS{alertname="RaftwrightLowSpace",alertstate="firing",severity="warning",job="raftwright-etcd",instance="127.0.0.1:2379",node="n2"}
            value: 1

  - name: 'RaftwrightDamaged: fires while a library node or a member of the store has a corrupt file'
    interval: 15s
    input_series:
      - {series: 'raft_damaged{job="raftwright",instance="127.0.0.1:9500",node="n0"}', values: '0 1 0'}
      - {series: 'raftwright_damaged{job="raftwright-etcd",instance="127.0.0.1:2379",node="n1"}', values: '0 1 0'}
    promql_expr_test:
      - expr: 'ALERTS{alertname="RaftwrightDamaged",alertstate="firing"}'
        eval_time: 15s
        exp_samples:
          - labels: >-
              ALERTS{alertname="RaftwrightDamaged",alertstate="firing",severity="warning",job="raftwright",instance="127.0.0.1:9500",node="n0"}
            value: 1
          - labels: >-
              ALERTS{alertname="RaftwrightDamaged",alertstate="firing",severity="warning",job="raftwright-etcd",instance="127.0.0.1:2379",node="n1"}
            value: 1
      - expr: 'ALERTS{alertname="RaftwrightDamaged",alertstate="firing"}'
        eval_time: 30s
        exp_samples: []

  - name: 'RaftwrightStatesDiffer: fires for a limited time after a comparison has failed'
    interval: 15s
    input_series:
      - {series: 'raft_divergences_total{job="raftwright",instance="127.0.0.1:9500",node="n0"}', values: '0+0x8 1+0x90'}
    promql_expr_test:
      - expr: 'ALERTS{alertname="RaftwrightStatesDiffer",alertstate="firing"}'
        eval_time: 3m
        exp_samples:
          - labels: >-
              ALERTS{alertname="RaftwrightStatesDiffer",alertstate="firing",severity="warning",job="raftwright",instance="127.0.0.1:9500",node="n0"}
            value: 1
      - expr: 'ALERTS{alertname="RaftwrightStatesDiffer",alertstate="firing"}'
        eval_time: 20m
        exp_samples: []

  - name: 'RaftwrightLogRepaired: fires for a limited time after startup'
    interval: 15s
    input_series:
      - {series: 'raft_wal_repairs_total{job="raftwright",instance="127.0.0.1:9500",node="n0",kind="torn_tail"}', values: '_ _ 1+0x120'}
      - {series: 'process_start_time_seconds{job="raftwright",instance="127.0.0.1:9500",node="n0"}', values: '_ _ 30+0x120'}
      - {series: 'raft_wal_repairs_total{job="raftwright",instance="127.0.0.1:9501",node="n1",kind="torn_tail"}', values: '0+0x120'}
      - {series: 'process_start_time_seconds{job="raftwright",instance="127.0.0.1:9501",node="n1"}', values: '0+0x120'}
    promql_expr_test:
      - expr: 'ALERTS{alertname="RaftwrightLogRepaired",alertstate="firing"}'
        eval_time: 15s
        exp_samples: []
      - expr: 'ALERTS{alertname="RaftwrightLogRepaired",alertstate="firing"}'
        eval_time: 1m
        exp_samples:
          - labels: >-
              ALERTS{alertname="RaftwrightLogRepaired",alertstate="firing",severity="info",job="raftwright",instance="127.0.0.1:9500",node="n0",kind="torn_tail"}
            value: 1
      - expr: 'ALERTS{alertname="RaftwrightLogRepaired",alertstate="firing"}'
        eval_time: 16m
        exp_samples: []

  - name: 'RaftwrightRestarts: fires for repeated restarts, but not for one'
    interval: 15s
    input_series:
      - {series: 'process_start_time_seconds{job="raftwright",instance="127.0.0.1:9500",node="n0"}', values: '0 0 30 30 60 60 90 90+0x90'}
      - {series: 'process_start_time_seconds{job="raftwright",instance="127.0.0.1:9501",node="n1"}', values: '0 0 30+0x90'}
    promql_expr_test:
      - expr: 'ALERTS{alertname="RaftwrightRestarts",alertstate="firing"}'
        eval_time: 45s
        exp_samples: []
      - expr: 'ALERTS{alertname="RaftwrightRestarts",alertstate="firing"}'
        eval_time: 1m15s
        exp_samples: []
      - expr: 'ALERTS{alertname="RaftwrightRestarts",alertstate="firing"}'
        eval_time: 1m30s
        exp_samples:
          - labels: >-
              ALERTS{alertname="RaftwrightRestarts",alertstate="firing",severity="warning",job="raftwright",node="n0"}
            value: 1
      - expr: 'ALERTS{alertname="RaftwrightRestarts",alertstate="firing"}'
        eval_time: 22m
        exp_samples: []

  - name: 'RaftwrightRestarts: fires for a node that gets a new port at each start'
    interval: 15s
    input_series:
      - {series: 'process_start_time_seconds{job="raftwright",instance="127.0.0.1:40000",node="n0"}', values: '0 0 stale'}
      - {series: 'process_start_time_seconds{job="raftwright",instance="127.0.0.1:40001",node="n0"}', values: '_ _ 30 30 stale'}
      - {series: 'process_start_time_seconds{job="raftwright",instance="127.0.0.1:40002",node="n0"}', values: '_ _ _ _ 60 60 stale'}
      - {series: 'process_start_time_seconds{job="raftwright",instance="127.0.0.1:40003",node="n0"}', values: '_ _ _ _ _ _ 90 90 stale'}
    promql_expr_test:
      - expr: 'ALERTS{alertname="RaftwrightRestarts",alertstate="firing"}'
        eval_time: 2m
        exp_samples:
          - labels: 'ALERTS{alertname="RaftwrightRestarts",alertstate="firing",severity="warning",job="raftwright",node="n0"}'
            value: 1

  - name: 'RaftwrightSlowFsync: fires when 2 % of fsyncs stay slow'
    interval: 15s
    input_series:
      - {series: 'raft_wal_fsync_duration_seconds_bucket{job="raftwright",instance="127.0.0.1:9500",node="n0",le="0.064"}', values: '0+98x60'}
      - {series: 'raft_wal_fsync_duration_seconds_bucket{job="raftwright",instance="127.0.0.1:9500",node="n0",le="0.512"}', values: '0+100x60'}
      - {series: 'raft_wal_fsync_duration_seconds_bucket{job="raftwright",instance="127.0.0.1:9500",node="n0",le="+Inf"}', values: '0+100x60'}
      - {series: 'raft_wal_fsync_duration_seconds_bucket{job="raftwright",instance="127.0.0.1:9501",node="n1",le="0.064"}', values: '0+100x60'}
      - {series: 'raft_wal_fsync_duration_seconds_bucket{job="raftwright",instance="127.0.0.1:9501",node="n1",le="0.512"}', values: '0+100x60'}
      - {series: 'raft_wal_fsync_duration_seconds_bucket{job="raftwright",instance="127.0.0.1:9501",node="n1",le="+Inf"}', values: '0+100x60'}
    promql_expr_test:
      - expr: 'ALERTS{alertname="RaftwrightSlowFsync",alertstate="firing"}'
        eval_time: 4m
        exp_samples: []
      - expr: 'ALERTS{alertname="RaftwrightSlowFsync",alertstate="firing"}'
        eval_time: 6m
        exp_samples:
          - labels: >-
              ALERTS{alertname="RaftwrightSlowFsync",alertstate="firing",severity="warning",job="raftwright",instance="127.0.0.1:9500",node="n0"}
            value: 1

  - name: 'RaftwrightSlowCommits: fires for high commit latency at the leader'
    interval: 15s
    input_series:
      - {series: 'raft_commit_duration_seconds_bucket{job="raftwright",instance="127.0.0.1:9500",node="n0",le="0.128"}', values: '0+95x60'}
      - {series: 'raft_commit_duration_seconds_bucket{job="raftwright",instance="127.0.0.1:9500",node="n0",le="1.024"}', values: '0+100x60'}
      - {series: 'raft_commit_duration_seconds_bucket{job="raftwright",instance="127.0.0.1:9500",node="n0",le="+Inf"}', values: '0+100x60'}
    promql_expr_test:
      - expr: 'ALERTS{alertname="RaftwrightSlowCommits",alertstate="firing"}'
        eval_time: 4m
        exp_samples: []
      - expr: 'ALERTS{alertname="RaftwrightSlowCommits",alertstate="firing"}'
        eval_time: 6m
        exp_samples:
          - labels: >-
              ALERTS{alertname="RaftwrightSlowCommits",alertstate="firing",severity="warning",job="raftwright",instance="127.0.0.1:9500",node="n0"}
            value: 1

  - name: 'latencies just below their thresholds raise no alert: commits of 205 ms, fsyncs and tick delays of 70 ms'
    interval: 15s
    input_series:
      - {series: 'raft_commit_duration_seconds_bucket{job="raftwright",instance="127.0.0.1:9500",node="n0",le="0.192"}', values: '0+0x60'}
      - {series: 'raft_commit_duration_seconds_bucket{job="raftwright",instance="127.0.0.1:9500",node="n0",le="0.256"}', values: '0+100x60'}
      - {series: 'raft_commit_duration_seconds_bucket{job="raftwright",instance="127.0.0.1:9500",node="n0",le="+Inf"}', values: '0+100x60'}
      - {series: 'raft_wal_fsync_duration_seconds_bucket{job="raftwright",instance="127.0.0.1:9500",node="n0",le="0.064"}', values: '0+0x60'}
      - {series: 'raft_wal_fsync_duration_seconds_bucket{job="raftwright",instance="127.0.0.1:9500",node="n0",le="0.096"}', values: '0+100x60'}
      - {series: 'raft_wal_fsync_duration_seconds_bucket{job="raftwright",instance="127.0.0.1:9500",node="n0",le="+Inf"}', values: '0+100x60'}
      - {series: 'raft_tick_delay_seconds_bucket{job="raftwright",instance="127.0.0.1:9500",node="n0",le="0.064"}', values: '0+0x60'}
      - {series: 'raft_tick_delay_seconds_bucket{job="raftwright",instance="127.0.0.1:9500",node="n0",le="0.096"}', values: '0+100x60'}
      - {series: 'raft_tick_delay_seconds_bucket{job="raftwright",instance="127.0.0.1:9500",node="n0",le="+Inf"}', values: '0+100x60'}
    promql_expr_test:
      - expr: 'ALERTS'
        eval_time: 10m
        exp_samples: []

  - name: 'RaftwrightFailingProposals: fires when 10 % of proposals fail'
    interval: 15s
    input_series:
      - {series: 'raft_proposals_total{job="raftwright",instance="127.0.0.1:9500",node="n0"}', values: '0+100x60'}
      - {series: 'raft_proposals_failed_total{job="raftwright",instance="127.0.0.1:9500",node="n0",reason="overloaded"}', values: '0+10x30 300+0x60'}
    promql_expr_test:
      - expr: 'ALERTS{alertname="RaftwrightFailingProposals",alertstate="firing"}'
        eval_time: 1m
        exp_samples: []
      - expr: 'ALERTS{alertname="RaftwrightFailingProposals",alertstate="firing"}'
        eval_time: 3m
        exp_samples:
          - labels: >-
              ALERTS{alertname="RaftwrightFailingProposals",alertstate="firing",severity="warning",job="raftwright"}
            value: 1
      - expr: 'ALERTS{alertname="RaftwrightFailingProposals",alertstate="firing"}'
        eval_time: 14m
        exp_samples: []

  - name: 'RaftwrightFailingProposals: silent when one of very few fails'
    interval: 15s
    input_series:
      - {series: 'raft_proposals_total{job="raftwright",instance="127.0.0.1:9500",node="n0"}', values: '0+1x60'}
      - {series: 'raft_proposals_failed_total{job="raftwright",instance="127.0.0.1:9500",node="n0",reason="overloaded"}', values: '0+1x60'}
    promql_expr_test:
      - expr: 'ALERTS{alertname="RaftwrightFailingProposals"}'
        eval_time: 10m
        exp_samples: []

  - name: 'RaftwrightFailingRequests: counts errors, but not compare-and-set mismatches'
    interval: 15s
    input_series:
      - {series: 'kv_requests_total{job="raftwright",instance="127.0.0.1:9500",node="n0",op="cas",code="22"}', values: '0+80x60'}
      - {series: 'kv_requests_total{job="raftwright",instance="127.0.0.1:9500",node="n0",op="read",code="ok"}', values: '0+20x60'}
      - {series: 'kv_requests_total{job="raftwright",instance="127.0.0.1:9501",node="n1",op="write",code="11"}', values: '0+0x20 0+20x40'}
    promql_expr_test:
      - expr: 'ALERTS{alertname="RaftwrightFailingRequests",alertstate="firing"}'
        eval_time: 1m
        exp_samples: []
      - expr: 'ALERTS{alertname="RaftwrightFailingRequests",alertstate="firing"}'
        eval_time: 6m45s
        exp_samples: []
      - expr: 'ALERTS{alertname="RaftwrightFailingRequests",alertstate="firing"}'
        eval_time: 10m
        exp_samples:
          - labels: >-
              ALERTS{alertname="RaftwrightFailingRequests",alertstate="firing",severity="warning",job="raftwright"}
            value: 1

  - name: 'RaftwrightFollowerLags: fires when a follower makes no progress for two minutes'
    interval: 15s
    input_series:
      - {series: 'raft_last_log_index{job="raftwright",instance="127.0.0.1:9500",node="n0"}', values: '0+100x60'}
      - {series: 'raft_last_log_index{job="raftwright",instance="127.0.0.1:9501",node="n1"}', values: '0+100x60'}
      - {series: 'raft_peer_match_index{job="raftwright",instance="127.0.0.1:9500",node="n0",peer="n1"}', values: '0+100x60'}
      - {series: 'raft_peer_match_index{job="raftwright",instance="127.0.0.1:9500",node="n0",peer="n2"}', values: '0+0x60'}
    promql_expr_test:
      - expr: 'ALERTS{alertname="RaftwrightFollowerLags",alertstate="firing"}'
        eval_time: 2m30s
        exp_samples: []
      - expr: 'ALERTS{alertname="RaftwrightFollowerLags",alertstate="firing"}'
        eval_time: 4m
        exp_samples: []
      - expr: 'ALERTS{alertname="RaftwrightFollowerLags",alertstate="firing"}'
        eval_time: 5m
        exp_samples:
          - labels: >-
              ALERTS{alertname="RaftwrightFollowerLags",alertstate="firing",severity="warning",job="raftwright",instance="127.0.0.1:9500",node="n0",peer="n2"}
            value: 1

  - name: 'RaftwrightSlowLink: fires for a lasting backlog, but not for one large write'
    interval: 15s
    input_series:
      - {series: 'raft_link_backlog_seconds{job="raftwright",instance="127.0.0.1:9500",node="n0",peer="n1"}', values: '0x20 8 0x40'}
      - {series: 'raft_link_backlog_seconds{job="raftwright",instance="127.0.0.1:9500",node="n0",peer="n2"}', values: '3x60'}
    promql_expr_test:
      - expr: 'ALERTS{alertname="RaftwrightSlowLink",alertstate="firing"}'
        eval_time: 4m
        exp_samples: []
      - expr: 'ALERTS{alertname="RaftwrightSlowLink",alertstate="firing"}'
        eval_time: 10m
        exp_samples:
          - labels: >-
              ALERTS{alertname="RaftwrightSlowLink",alertstate="firing",severity="warning",job="raftwright",instance="127.0.0.1:9500",node="n0",peer="n2"}
            value: 1

  - name: 'RaftwrightApplyingLags: fires for a lasting backlog of unapplied entries'
    interval: 15s
    input_series:
      - {series: 'raft_commit_index{job="raftwright",instance="127.0.0.1:9500",node="n0"}', values: '0+100x60'}
      - {series: 'raft_applied_index{job="raftwright",instance="127.0.0.1:9500",node="n0"}', values: '0+0x60'}
      - {series: 'raft_commit_index{job="raftwright",instance="127.0.0.1:9501",node="n1"}', values: '0+100x60'}
      - {series: 'raft_applied_index{job="raftwright",instance="127.0.0.1:9501",node="n1"}', values: '0+99x60'}
    promql_expr_test:
      - expr: 'ALERTS{alertname="RaftwrightApplyingLags",alertstate="firing"}'
        eval_time: 2m30s
        exp_samples: []
      - expr: 'ALERTS{alertname="RaftwrightApplyingLags",alertstate="firing"}'
        eval_time: 4m15s
        exp_samples: []
      - expr: 'ALERTS{alertname="RaftwrightApplyingLags",alertstate="firing"}'
        eval_time: 5m
        exp_samples:
          - labels: >-
              ALERTS{alertname="RaftwrightApplyingLags",alertstate="firing",severity="warning",job="raftwright",instance="127.0.0.1:9500",node="n0"}
            value: 1

  - name: 'RaftwrightNoSnapshots: fires when the log keeps growing without a snapshot'
    interval: 15s
    input_series:
      - {series: 'raft_applied_index{job="raftwright",instance="127.0.0.1:9500",node="n0"}', values: '0+5000x140'}
      - {series: 'raft_snapshot_last_index{job="raftwright",instance="127.0.0.1:9500",node="n0"}', values: '0+0x140'}
      - {series: 'raft_applied_index{job="raftwright",instance="127.0.0.1:9501",node="n1"}', values: '0+5000x140'}
      - {series: 'raft_snapshot_last_index{job="raftwright",instance="127.0.0.1:9501",node="n1"}', values: '0+0x20 100000+0x19 200000+0x19 300000+0x19 400000+0x19 500000+0x80'}
    promql_expr_test:
      - expr: 'ALERTS{alertname="RaftwrightNoSnapshots",alertstate="firing"}'
        eval_time: 15m
        exp_samples: []
      - expr: 'ALERTS{alertname="RaftwrightNoSnapshots",alertstate="firing"}'
        eval_time: 28m
        exp_samples: []
      - expr: 'ALERTS{alertname="RaftwrightNoSnapshots",alertstate="firing"}'
        eval_time: 32m
        exp_samples:
          - labels: >-
              ALERTS{alertname="RaftwrightNoSnapshots",alertstate="firing",severity="warning",job="raftwright",instance="127.0.0.1:9500",node="n0"}
            value: 1

  - name: 'RaftwrightHeldUp: fires when tick delays approach an election timeout'
    interval: 15s
    input_series:
      - {series: 'raft_tick_delay_seconds_bucket{job="raftwright",instance="127.0.0.1:9500",node="n0",le="0.064"}', values: '0+980x60'}
      - {series: 'raft_tick_delay_seconds_bucket{job="raftwright",instance="127.0.0.1:9500",node="n0",le="0.256"}', values: '0+1000x60'}
      - {series: 'raft_tick_delay_seconds_bucket{job="raftwright",instance="127.0.0.1:9500",node="n0",le="+Inf"}', values: '0+1000x60'}
    promql_expr_test:
      - expr: 'ALERTS{alertname="RaftwrightHeldUp",alertstate="firing"}'
        eval_time: 4m
        exp_samples: []
      - expr: 'ALERTS{alertname="RaftwrightHeldUp",alertstate="firing"}'
        eval_time: 6m
        exp_samples:
          - labels: >-
              ALERTS{alertname="RaftwrightHeldUp",alertstate="firing",severity="warning",job="raftwright",instance="127.0.0.1:9500",node="n0"}
            value: 1

  - name: 'RaftwrightNearFileLimit: fires before the file descriptor limit is reached'
    interval: 15s
    input_series:
      - {series: 'process_open_fds{job="raftwright",instance="127.0.0.1:9500",node="n0"}', values: '40 900+0x60'}
      - {series: 'process_max_fds{job="raftwright",instance="127.0.0.1:9500",node="n0"}', values: '1024+0x60'}
      - {series: 'process_open_fds{job="raftwright",instance="127.0.0.1:9501",node="n1"}', values: '700+0x60'}
      - {series: 'process_max_fds{job="raftwright",instance="127.0.0.1:9501",node="n1"}', values: '1024+0x60'}
    promql_expr_test:
      - expr: 'ALERTS{alertname="RaftwrightNearFileLimit",alertstate="firing"}'
        eval_time: 5m
        exp_samples: []
      - expr: 'ALERTS{alertname="RaftwrightNearFileLimit",alertstate="firing"}'
        eval_time: 6m
        exp_samples:
          - labels: >-
              ALERTS{alertname="RaftwrightNearFileLimit",alertstate="firing",severity="warning",job="raftwright",instance="127.0.0.1:9500",node="n0"}
            value: 1

  - name: 'RaftwrightMetricsLost: fires when a metric family cannot be read'
    interval: 15s
    input_series:
      - {series: 'metrics_read_errors_total{job="raftwright",instance="127.0.0.1:9500",node="n0",family="raft_term"}', values: '0+0x8 1+0x90'}
    promql_expr_test:
      - expr: 'ALERTS{alertname="RaftwrightMetricsLost",alertstate="firing"}'
        eval_time: 1m
        exp_samples: []
      - expr: 'ALERTS{alertname="RaftwrightMetricsLost",alertstate="firing"}'
        eval_time: 3m
        exp_samples:
          - labels: >-
              ALERTS{alertname="RaftwrightMetricsLost",alertstate="firing",severity="info",job="raftwright",instance="127.0.0.1:9500",node="n0",family="raft_term"}
            value: 1
      - expr: 'ALERTS{alertname="RaftwrightMetricsLost",alertstate="firing"}'
        eval_time: 20m
        exp_samples: []

  - name: 'RaftwrightBackupOverdue: fires when the last backup is too old'
    interval: 1m
    input_series:
      - {series: 'raftwright_backup_interval_seconds{job="raftwright",instance="127.0.0.1:9500",node="n0"}', values: '600+0x60'}
      - {series: 'raftwright_backup_age_seconds{job="raftwright",instance="127.0.0.1:9500",node="n0"}', values: '0+60x60'}
    promql_expr_test:
      - expr: 'ALERTS{alertname="RaftwrightBackupOverdue",alertstate="firing"}'
        eval_time: 30m
        exp_samples: []
      - expr: 'ALERTS{alertname="RaftwrightBackupOverdue",alertstate="firing"}'
        eval_time: 40m
        exp_samples:
          - labels: >-
              ALERTS{alertname="RaftwrightBackupOverdue",alertstate="firing",severity="warning",job="raftwright",instance="127.0.0.1:9500",node="n0"}
            value: 1

  - name: 'RaftwrightBackupOverdue: fires when there is no backup'
    interval: 1m
    input_series:
      - {series: 'raftwright_backup_interval_seconds{job="raftwright",instance="127.0.0.1:9500",node="n0"}', values: '600+0x60'}
    promql_expr_test:
      - expr: 'ALERTS{alertname="RaftwrightBackupOverdue",alertstate="firing"}'
        eval_time: 10m
        exp_samples: []
      - expr: 'ALERTS{alertname="RaftwrightBackupOverdue",alertstate="firing"}'
        eval_time: 20m
        exp_samples:
          - labels: >-
              ALERTS{alertname="RaftwrightBackupOverdue",alertstate="firing",severity="warning",job="raftwright",instance="127.0.0.1:9500",node="n0"}
            value: 1

  - name: 'alert annotations are rendered with the labels of the series'
    interval: 15s
    input_series:
      - {series: 'up{job="raftwright",instance="127.0.0.1:9501",node="n1"}', values: '0+0x10'}
    alert_rule_test:
      - alertname: RaftwrightMemberDown
        eval_time: 1m
        exp_alerts:
          - exp_labels: {severity: warning, job: raftwright, instance: '127.0.0.1:9501', node: n1}
            exp_annotations:
              summary: n1 of raftwright is down
              description: >-
                127.0.0.1:9501 does not respond. Restart the node with its data directory, or find out
                why it hangs. The cluster stays available while a majority of its voters is up. If the
                node is permanently lost, remove it from the membership and delete its target file.

  - name: 'a test run that has ended raises no alert, also after the next run has replaced some of its targets'
    interval: 15s
    input_series:
      - {series: 'up{job="raftwright",instance="127.0.0.1:9500",node="n0",test_run="a"}', values: '1+0x3 0+0x11 stale'}
      - {series: 'up{job="raftwright",instance="127.0.0.1:9501",node="n1",test_run="a"}', values: '1+0x3 0+0x120'}
      - {series: 'kv_requests_total{job="raftwright",instance="127.0.0.1:9500",node="n0",test_run="a",op="write",code="11"}', values: '0+100x3 stale'}
      - {series: 'raft_proposals_total{job="raftwright",instance="127.0.0.1:9500",node="n0",test_run="a"}', values: '0+100x3 stale'}
      - {series: 'raft_proposals_failed_total{job="raftwright",instance="127.0.0.1:9500",node="n0",test_run="a",reason="not_leader"}', values: '0+50x3 stale'}
      - {series: 'raft_leader_changes_seen_total{job="raftwright",instance="127.0.0.1:9500",node="n0",test_run="a"}', values: '0+9x3 stale'}
      - {series: 'process_start_time_seconds{job="raftwright",instance="127.0.0.1:9500",node="n0",test_run="a"}', values: '0+10x3 stale'}
      - {series: 'up{job="raftwright",instance="127.0.0.1:9500",node="n0",test_run="b"}', values: '_x16 1+0x110'}
    promql_expr_test:
      - expr: 'ALERTS{alertstate="firing"}'
        eval_time: 3m
        exp_samples: []
      - expr: 'ALERTS{alertstate="firing"}'
        eval_time: 10m
        exp_samples: []
      - expr: 'ALERTS{alertstate="firing"}'
        eval_time: 30m
        exp_samples: []

  - name: 'a node that is down during a test run raises an alert'
    interval: 15s
    input_series:
      - {series: 'up{job="raftwright",instance="127.0.0.1:9500",node="n0",test_run="a"}', values: '1+0x12'}
      - {series: 'raft_has_leader{job="raftwright",instance="127.0.0.1:9500",node="n0",test_run="a"}', values: '1+0x12'}
      - {series: 'up{job="raftwright",instance="127.0.0.1:9501",node="n1",test_run="a"}', values: '1 0+0x11'}
    promql_expr_test:
      - expr: 'ALERTS{alertstate="firing"}'
        eval_time: 2m
        exp_samples:
          - labels: 'ALERTS{alertname="RaftwrightMemberDown",alertstate="firing",severity="warning",job="raftwright",instance="127.0.0.1:9501",node="n1",test_run="a"}'
            value: 1

  - name: 'outside a test run, the last node that goes down also raises the critical alert'
    interval: 15s
    input_series:
      - {series: 'up{job="raftwright",instance="127.0.0.1:9500",node="n0"}', values: '1 0+0x11'}
    promql_expr_test:
      - expr: 'ALERTS{alertstate="firing"}'
        eval_time: 2m
        exp_samples:
          - labels: 'ALERTS{alertname="RaftwrightMemberDown",alertstate="firing",severity="warning",job="raftwright",instance="127.0.0.1:9500",node="n0"}'
            value: 1
          - labels: 'ALERTS{alertname="RaftwrightNoLeader",alertstate="firing",severity="critical",job="raftwright"}'
            value: 1

  - name: 'the leaders of two test runs whose series overlap raise no alert'
    interval: 15s
    input_series:
      - {series: 'raft_is_leader{job="raftwright",instance="127.0.0.1:9500",node="n0",test_run="a"}', values: '1+0x8'}
      - {series: 'raft_term{job="raftwright",instance="127.0.0.1:9500",node="n0",test_run="a"}', values: '1+0x8'}
      - {series: 'raft_last_log_index{job="raftwright",instance="127.0.0.1:9500",node="n0",test_run="a"}', values: '1+0x8'}
      - {series: 'raft_is_leader{job="raftwright",instance="127.0.0.1:9500",node="n0",test_run="b"}', values: '1+0x8'}
      - {series: 'raft_term{job="raftwright",instance="127.0.0.1:9500",node="n0",test_run="b"}', values: '1+0x8'}
      - {series: 'raft_last_log_index{job="raftwright",instance="127.0.0.1:9500",node="n0",test_run="b"}', values: '1+0x8'}
      - {series: 'raft_peer_match_index{job="raftwright",instance="127.0.0.1:9500",node="n0",test_run="b",peer="n1"}', values: '1+0x8'}
    promql_expr_test:
      - expr: 'ALERTS'
        eval_time: 1m
        exp_samples: []
