#!/bin/sh
# Starts one member as a broker and a controller. Every timeout has Kafka's default.
set -eu
cat >/tmp/server.properties <<END
node.id=$NODE_ID
process.roles=broker,controller
controller.quorum.voters=0@kafka-0:9093,1@kafka-1:9093,2@kafka-2:9093
controller.listener.names=CONTROLLER
listeners=PLAINTEXT://:9092,CONTROLLER://:9093
advertised.listeners=PLAINTEXT://kafka-$NODE_ID:9092,CONTROLLER://kafka-$NODE_ID:9093
log.dirs=/data/kafka
log.cleaner.enable=false
min.insync.replicas=2
END
[ -e /data/kafka/meta.properties ] ||
  java kafka.tools.StorageTool format --cluster-id bWVzb2N0bC10ZXN0LTAwMQ --config /tmp/server.properties
exec java kafka.Kafka /tmp/server.properties
