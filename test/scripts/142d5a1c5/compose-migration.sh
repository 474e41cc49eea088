#!/bin/bash
# Page compose, "Deployment": a migration waits for a healthy database, and runs once, even with --detach.
. "$LIBRARY"

cat >compose.yaml <<EOF
name: migrated
services:
  db:
    image: busybox
    init: true
    command: [sh, -c, "sleep 10; touch /host/ready; exec sleep 3600"]
    healthcheck: {test: [CMD, test, -e, /host/ready], interval: 3s, start_period: 5m}
    volumes: ["$PWD:/host"]
  migrate:
    image: busybox
    command: [sh, -c, "test -e /host/ready && echo migrated >>/host/runs"]
    depends_on: [db]
    volumes: ["$PWD:/host"]
  web:
    image: busybox
    depends_on: {migrate: {condition: service_completed_successfully}}
EOF
mesoctl app deploy compose.yaml --detach
prints migrated cat runs

mesoctl app deploy compose.yaml
prints migrated cat runs
mesoctl app delete 'migrated/*' --yes
