#!/bin/bash
# Page backups: an app is restored from its newest backup, or from the one that an ID names.
. "$LIBRARY"

mkdir -m 777 repository
printf '%s\n' "RESTIC_REPOSITORY=$PWD/repository" RESTIC_PASSWORD=hunter2 >backup.env
mesoctl secret set bank/backup --file backup.env
cat >db.yaml <<EOF
kind: app
name: bank/db
image: busybox
volumes: {/data: 10M}
backup: {secret: bank/backup}
EOF
mesoctl app deploy db.yaml
write() { mesoctl app exec bank/db -- sh -c "echo $1 >/data/row"; }

write monday
mesoctl volume backup bank/db --init
monday=$(mesoctl volume backups bank/db --env-file backup.env --json | jq -er '.[0].id')
write tuesday
mesoctl volume backup bank/db
write mistake

mesoctl app scale bank/db 0
mesoctl volume restore bank/db --replace --env-file backup.env
mesoctl volume export bank/db | prints tuesday tar -xO
mesoctl volume restore bank/db "$monday" --replace --env-file backup.env
mesoctl app scale bank/db 1
prints monday mesoctl app exec bank/db -- cat /data/row
