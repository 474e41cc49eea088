# The settings that all members share. Names, addresses and passwords come from the variables in shop.yaml.
scope: shop
restapi:
  listen: 0.0.0.0:8008

# Patroni reads this section once, when it creates the database. Change `dcs` later with `patronictl edit-config`.
bootstrap:
  dcs:
    # A standby takes over when the primary has not renewed its lease for this many seconds.
    ttl: 20
    loop_wait: 2
    retry_timeout: 8
    # A commit waits for one standby, and only that standby can take over.
    synchronous_mode: true
    postgresql:
      # A former primary discards what it never replicated, and returns as a standby.
      use_pg_rewind: true
      parameters:
        wal_log_hints: "on"
        # A member that stays down must not fill the primary's disk with the WAL that it has missed.
        max_slot_wal_keep_size: 5GB
  initdb:
    - encoding: UTF8
    - data-checksums
  post_bootstrap: sh /etc/patroni/create-app.sh

postgresql:
  listen: 0.0.0.0:5432
  # Patroni renames this directory when it has to copy the database again, so it cannot be the mount itself.
  data_dir: /data/postgres
  pgpass: /tmp/pgpass
  use_unix_socket: true
  # By default, a new standby waits minutes for a checkpoint before it starts to copy.
  basebackup: { checkpoint: fast }
  authentication:
    superuser: { username: postgres }
    replication: { username: replicator }
  parameters:
    unix_socket_directories: /var/run/postgresql
  pg_hba:
    - local all postgres peer
    - host replication replicator all scram-sha-256
    - host all all all scram-sha-256
