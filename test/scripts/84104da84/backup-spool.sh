#!/bin/bash
# Page backups: the scheduled backup of a volume that has emptied succeeds, and the backup is not stale.
. "$LIBRARY"

mkdir -m 777 repository
printf '%s\n' "RESTIC_REPOSITORY=$PWD/repository" RESTIC_PASSWORD=hunter2 >backup.env
mesoctl secret set spool/backup --file backup.env
# deploy KEYS: deploys the app with further keys of "backup".
deploy() {
  cat >mail.yaml <<EOF
kind: app
name: spool/mail
image: busybox
volumes: {/spool: 10M}
backup: {secret: spool/backup, $1}
EOF
  mesoctl app deploy mail.yaml
}
deploy ''
mesoctl app exec spool/mail -- sh -c 'echo v1 >/spool/meta; cat /bin/busybox >/spool/mail'
mesoctl volume backup spool/mail --init
mesoctl app exec spool/mail -- sh -c ': >/spool/mail'

deploy 'cron: "* * * * *"'
job=$(mesoctl job list -o name | grep 'spool.mail.backup')
ended() { mesoctl job show "$job" --json | jq '.runs | map(select(.state == "succeeded" or .state == "failed"))'; }
has_run() { ended | satisfies 'length > 1'; }
eventually has_run
ended | satisfies 'all(.state == "succeeded")'
mesoctl problem list --json | satisfies '[.. | select(.code? == "backup-stale") | .id | select(test("spool"))] == []'
mesoctl volume backups spool/mail --env-file backup.env --json | satisfies 'any(.bytes > 100000) and any(.bytes < 100000)'
deploy ''
