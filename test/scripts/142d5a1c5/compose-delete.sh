#!/bin/bash
# Page compose, "Deleting a project": deleting the apps deletes their data.
. "$LIBRARY"

cat >compose.yaml <<EOF
name: clean
services:
  db: {image: busybox, volumes: ["data:/data"]}
volumes: {data: {}}
EOF
mesoctl app deploy compose.yaml
mesoctl app exec clean/db -- touch /data/row

mesoctl app delete 'clean/*' --yes
mesoctl app deploy compose.yaml
prints '' mesoctl app exec clean/db -- ls /data
