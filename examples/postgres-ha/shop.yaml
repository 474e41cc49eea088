# PostgreSQL on three machines. Patroni runs the replication and the failovers, and elects the primary in etcd.
kind: project
name: shop
volumes:
  etcd: { size: 2G, per_instance: true, protect: true }
  pg: { size: 20G, per_instance: true, protect: true }
backup:
  secret: shop/backup
  cron: "0 3 * * *"
  keep: { daily: 7, weekly: 4 }
  # Patroni fills an empty etcd again.
  exclude: [etcd]
services:
  etcd:
    build: etcd
    members: 3
    mem: 256M
    env:
      ETCD_NAME: etcd-{index}
      ETCD_ADVERTISE_CLIENT_URLS: http://etcd-{index}:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://etcd-{index}:2380
      ETCD_INITIAL_CLUSTER: etcd-0=http://etcd-0:2380,etcd-1=http://etcd-1:2380,etcd-2=http://etcd-2:2380
    ports: { client: 2379, peer: 2380 }
    volumes: { /data: etcd }
    health: { http: /health, interval: 2s, timeout: 2s }
  db:
    build: patroni
    members: 3
    cpus: 0.5
    mem: 1G
    env:
      PATRONI_NAME: db-{index}
      PATRONI_RESTAPI_CONNECT_ADDRESS: db-{index}:8008
      PATRONI_POSTGRESQL_CONNECT_ADDRESS: db-{index}:5432
      PATRONI_ETCD3_HOSTS: etcd-0:2379,etcd-1:2379,etcd-2:2379
      PATRONI_SUPERUSER_PASSWORD: { secret: shop/db-superuser }
      PATRONI_REPLICATION_PASSWORD: { secret: shop/db-replication }
      APP_PASSWORD: { secret: shop/db-app }
    ports: { api: 8008, pg: 5432 }
    volumes: { /data: pg }
    # The primary writes a checkpoint before it hands over.
    grace: 2m
    health: { http: /readiness, interval: 2s, timeout: 2s }
    leader: { http: /primary }
