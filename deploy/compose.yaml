# Three members on one host, without TLS. See docs/store/containers.md.
#   docker compose -f deploy/compose.yaml up --wait
name: raftwright

x-member: &member
  build:
    context: ..
    dockerfile: deploy/Dockerfile
  environment:
    ETCD_LISTEN_PEER_URLS: http://0.0.0.0:2380
    ETCD_INITIAL_CLUSTER: n1=http://n1:2380,n2=http://n2:2380,n3=http://n3:2380
    # Set it to "existing" after the first start. Then empty volumes never bootstrap a new cluster.
    ETCD_INITIAL_CLUSTER_STATE: ${ETCD_INITIAL_CLUSTER_STATE:-new}
    ETCD_REJOIN: "true"
    ETCD_BACKUP_DIR: /var/lib/raftwright-backups/store
  # Compose does not restart unhealthy containers, so this check can require a quorum.
  healthcheck:
    test: [CMD, health-check, /readyz]
    interval: 5s
  restart: unless-stopped
  stop_grace_period: 30s
  mem_limit: 1g
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

services:
  n1:
    <<: *member
    command: [raftwright, serve, --name=n1, "--advertise-client-urls=http://n1:2379"]
    ports: ["127.0.0.1:2379:2379"]
    volumes: ["n1:/var/lib/raftwright", "backups:/var/lib/raftwright-backups"]
  n2:
    <<: *member
    command: [raftwright, serve, --name=n2, "--advertise-client-urls=http://n2:2379"]
    ports: ["127.0.0.1:22379:2379"]
    volumes: ["n2:/var/lib/raftwright", "backups:/var/lib/raftwright-backups"]
  n3:
    <<: *member
    command: [raftwright, serve, --name=n3, "--advertise-client-urls=http://n3:2379"]
    ports: ["127.0.0.1:32379:2379"]
    volumes: ["n3:/var/lib/raftwright", "backups:/var/lib/raftwright-backups"]

volumes:
  backups:
  n1:
  n2:
  n3:
