#!/bin/bash
# Page disaster-recovery: a project that has lost its volumes is restored from its file and backup.env.
. "$LIBRARY"

mkdir -m 777 repository
printf '%s\n' "RESTIC_REPOSITORY=$PWD/repository" RESTIC_PASSWORD=hunter2 >backup.env
mesoctl secret set shop/backup --file backup.env
cat >compose.yaml <<EOF
name: shop
services:
  db: {image: busybox, volumes: ["data:/data"]}
volumes: {data: {}}
x-mesoctl: {backup: {secret: shop/backup}}
EOF
mesoctl project deploy
mesoctl app exec shop/db -- sh -c 'echo order >/data/row'
mesoctl volume backup shop --init
mesoctl volume list shop:data --json | satisfies '.[0].backup.last_at != null'
mesoctl project delete shop --volumes --confirm shop

mesoctl project deploy --no-start
mesoctl volume export shop:data | prints '' tar -xO
mesoctl volume restore shop --env-file backup.env
mesoctl project start shop
prints order mesoctl app exec shop/db -- cat /data/row
