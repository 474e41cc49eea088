#!/bin/bash
# Page compose: a new file in a local directory reaches the service, even if the service has generated one of its name.
. "$LIBRARY"

mkdir conf
echo given >conf/a.conf
cat >compose.yaml <<EOF
name: cms
services:
  web: {image: busybox, volumes: ["./conf:/conf"]}
EOF
mesoctl project deploy
mesoctl app exec cms/web -- sh -c 'echo default >/conf/b.conf'
echo tuned >conf/b.conf
mesoctl project deploy
prints tuned mesoctl app exec cms/web -- cat /conf/b.conf
