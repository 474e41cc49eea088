kind: project
name: queue
volumes:
  data: { size: 1G, per_instance: true }
services:
  kafka:
    build: .
    members: 3
    mem: 1G
    env: { NODE_ID: "{index}" }
    ports: { broker: 9092, controller: 9093 }
    volumes: { /data: data }
    # An open port does not show that a broker has caught up. A JVM is expensive, so the check remembers its success.
    health:
      cmd: test -e /tmp/in-sync || { java Client in-sync && touch /tmp/in-sync; }
      interval: 5s
      timeout: 60s
