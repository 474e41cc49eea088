#!/bin/bash
# Page projects, "Releases": a failed migration rolls the release back, and keeps the data.
. "$LIBRARY"

cat >compose.yaml <<'EOF'
name: forum
services:
  migrate:
    image: busybox
    command: [sh, -c, "echo $VERSION >>/data/schema; test $VERSION = 1"]
    volumes: ["data:/data"]
  web:
    image: busybox
    environment: [VERSION]
    volumes: ["data:/data"]
    depends_on: {migrate: {condition: service_completed_successfully}}
volumes: {data: {}}
EOF
VERSION=1 mesoctl project deploy
VERSION=2 exits 1 mesoctl project deploy
mesoctl project history forum --json | satisfies 'map([.number, .state]) == [[2, "rolled-back"], [1, "succeeded"]]'
mesoctl job run forum.migrate
prints '1: 1 2 1' mesoctl app exec forum/web -- sh -c 'echo $VERSION: $(cat /data/schema)'
