#!/bin/bash
# Page compose: the defaults of a service, which "app deploy" applies too.
. "$LIBRARY"

printf hunter2 >password
echo 'port 80' >site.conf
chmod 600 password site.conf
mkdir uploads
echo logo >uploads/logo
cat >compose.yaml <<EOF
name: blog
services:
  web:
    image: busybox
    secrets: [password]
    volumes: ["./site.conf:/etc/site.conf:ro", "./uploads:/uploads"]
  once: {image: busybox, command: [sh, -c, "echo ran >>/uploads/runs"], volumes: ["./uploads:/uploads"]}
secrets: {password: {file: ./password}}
EOF
mesoctl app deploy compose.yaml
mesoctl app show blog/web --json | satisfies '.cpus == 0.1 and .mem_mb == 128'
prints $'600\n444' mesoctl app exec blog/web -- stat -c %a /run/secrets/password /etc/site.conf

# A changed file restarts its service. The local directory is a volume, and the completed service stays stopped.
echo 'port 81' >site.conf
mesoctl project deploy
prints $'port 81\nlogo\nran' mesoctl app exec blog/web -- cat /etc/site.conf /uploads/logo /uploads/runs
prints logo ls uploads
