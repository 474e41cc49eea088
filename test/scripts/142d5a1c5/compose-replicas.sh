#!/bin/bash
# Page compose, "Keys": a named volume is a volume of 1G for each instance.
. "$LIBRARY"

cat >compose.yaml <<EOF
name: replicas
services:
  db: {image: busybox, volumes: ["data:/data"], deploy: {replicas: 2}}
volumes: {data: {}}
EOF
mesoctl app deploy compose.yaml
mesoctl app scale replicas/db 3

mesoctl volume list --json | jq 'map(select(.app == "/replicas/db"))' >volumes.json
satisfies 'map(.size_mb) == [1024, 1024, 1024]' <volumes.json
for instance in $(jq -r '.[].name' volumes.json); do
  prints '' mesoctl app exec "$instance" -- sh -c 'ls /data; touch /data/row'
done
