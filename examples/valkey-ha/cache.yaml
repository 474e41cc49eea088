# Valkey on three machines. Each member also runs a Sentinel, and the Sentinels promote a replica when the primary fails.
kind: project
name: cache
volumes:
  data: { size: 1G, per_instance: true }
services:
  valkey:
    build: valkey
    members: 3
    mem: 512M
    env:
      MEMBER: valkey-{index}
      MEMBERS: valkey-0 valkey-1 valkey-2
      VALKEYCLI_AUTH: { secret: cache/password }
    ports: { valkey: 6379, sentinel: 26379 }
    volumes: { /data: data }
    health: { cmd: ready.sh, interval: 2s }
