# The Prometheus configuration used in monitoring/README.md. With --metrics-targets, nodes write their
# addresses into targets/. Paths are relative to this file.

global:
  scrape_interval: 5s
  evaluation_interval: 5s

rule_files:
  - alerts.yml

scrape_configs:
  # One job is one cluster: alerts and dashboard count leaders and members by job. For a second
  # cluster, add a job whose name begins with "raftwright", and a directory of its own.
  - job_name: raftwright
    file_sd_configs:
      - files: [targets/*.json]
        refresh_interval: 30s
