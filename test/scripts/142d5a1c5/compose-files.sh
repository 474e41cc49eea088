#!/bin/bash
# Page compose, "Keys": every user can read a secret, and a relative bind mount is a read-only copy.
. "$LIBRARY"

printf hunter2 >password
chmod 600 password
echo 'port 80' >site.conf
cat >compose.yaml <<EOF
name: readable
services:
  web: {image: busybox, secrets: [password], volumes: ["./site.conf:/etc/site.conf:ro"]}
secrets: {password: {file: ./password}}
EOF
mesoctl app deploy compose.yaml
prints $'port 80\nhunter2' mesoctl app exec readable/web -- su app -c 'cat /etc/site.conf /run/secrets/password'
exits 1 mesoctl app exec readable/web -- touch /etc/site.conf
prints hunter2 mesoctl secret show readable/password --reveal
