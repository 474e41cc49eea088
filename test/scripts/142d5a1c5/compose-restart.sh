#!/bin/bash
# Page compose, "Keys": a service without "restart" starts again after it exits with 0.
. "$LIBRARY"

mkfifo recycle
cat >compose.yaml <<EOF
name: recycled
services:
  worker:
    image: busybox
    init: true
    command: [sh, -c, "echo started >>/host/starts; cat /host/recycle"]
    volumes: ["$PWD:/host"]
EOF
mesoctl app deploy compose.yaml
echo >recycle
eventually prints 2 grep -c started starts
