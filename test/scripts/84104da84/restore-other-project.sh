#!/bin/bash
# Page backups, "Restore": --from fills the volumes that both projects have, and leaves the others as they are.
. "$LIBRARY"

mkdir -m 777 repository
printf '%s\n' "RESTIC_REPOSITORY=$PWD/repository" RESTIC_PASSWORD=hunter2 >backup.env
mesoctl secret set erp/backup --file backup.env
# deploy PROJECT VOLUME SETTINGS: deploys a project with the volumes "data" and VOLUME, and writes its name to both.
deploy() {
  cat >compose.yaml <<EOF
name: $1
services:
  db: {image: busybox, volumes: ["data:/data", "$2:/other"]}
volumes: {data: {}, $2: {}}
x-mesoctl: {$3}
EOF
  mesoctl project deploy
  mesoctl app exec "$1/db" -- sh -c "echo $1 >/data/row; echo $1 >/other/row"
}
deploy erp uploads 'backup: {secret: erp/backup}'
mesoctl volume backup erp --init
deploy erp-test mail ''

mesoctl project stop erp-test
mesoctl volume restore erp-test --from erp --env-file backup.env --replace
mesoctl volume export erp-test:data | prints erp tar -xO
mesoctl volume export erp-test:mail | prints erp-test tar -xO
