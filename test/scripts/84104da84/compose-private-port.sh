#!/bin/bash
# Page projects, "Plans": the plan for the unchanged Compose file of a project of 0.3.0 has no change and no warning.
. "$LIBRARY"

echo a=1 >app.ini
cat >compose.yaml <<EOF
name: journal
services:
  site: {image: busybox, expose: [80], volumes: ["./app.ini:/etc/app.ini"]}
EOF
# The output of "project convert" in 0.3.0, which is what its command deploys.
cat >converted.yaml <<'EOF'
kind: project
name: journal
services:
  site:
    image: busybox
    hostname: site-{instance}
    cpus: 0.1
    mem: 128M
    limits: {cpus: unlimited, mem: unlimited}
    files: {/etc/app.ini: {content: "a=1\n"}}
    ports: {tcp-80: 80}
    instances: 1
    restart: on-failure
    rollout: {min_ready: 0%, max_extra: 0%}
    health: {grace: unlimited}
    labels: {mesoctl.port-variables: none, mesoctl.compose.project: journal}
EOF
mesoctl app deploy converted.yaml
mesoctl project deploy --dry-run --json | satisfies '.plan.services | map([.change, .warnings]) == [["none", []]]'
