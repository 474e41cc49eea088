#!/bin/bash
# Page backups: the backups of a volume that shrinks, their JSON and columns, and a restore into another app.
. "$LIBRARY"

mkdir -m 777 repository
printf '%s\n' "RESTIC_REPOSITORY=$PWD/repository" RESTIC_PASSWORD=hunter2 >backup.env
mesoctl secret set mail/backup --file backup.env
app() { echo "{kind: app, name: $1, image: busybox, volumes: {/spool: 10M}, $2}" | mesoctl app deploy -; }
app mail/spool 'backup: {secret: mail/backup}'
mesoctl app exec mail/spool -- sh -c 'echo full >/spool/state; busybox head -c 2000000 /dev/urandom >/spool/queue'
mesoctl volume backup mail/spool --init
mesoctl app exec mail/spool -- sh -c 'echo sent >/spool/state; busybox rm /spool/queue'
mesoctl volume backup mail/spool --accept-shrink

mesoctl volume backups mail/spool --env-file backup.env --json | tee backups.json | satisfies 'length == 2 and
  all(.app == "mail/spool" and .volume == "spool" and .role == "marathon") and (max_by(.bytes) | .bytes >= 2000000)'
mesoctl volume backups mail/spool --env-file backup.env | has_columns 'ID TIME APP INSTANCE VOLUME SIZE ROLE CLUSTER'
mesoctl volume list mail/spool | has_columns 'APP INSTANCE HOST PATH SIZE STATE ROLE BACKUP'
mesoctl volume list mail/spool --json | satisfies '.[0] | .state == "in-use" and .size_mb == 10 and .backup.last_at != null'
exits 6 mesoctl volume restore mail/spool --replace --env-file backup.env

# The newest backup is the default once its size was accepted. An ID selects an earlier one.
app mail/copy 'instances: 0'
mesoctl volume restore mail/copy --from mail/spool --env-file backup.env
mesoctl volume export mail/copy | prints sent tar -xO
full=$(jq -r 'max_by(.bytes).id' backups.json)
exits 6 mesoctl volume restore mail/copy "$full" --from mail/spool --env-file backup.env
mesoctl volume restore mail/copy "$full" --from mail/spool --env-file backup.env --replace --json |
  satisfies "map(.backup.id) == [\"$full\"]"
mesoctl app scale mail/copy 1
prints full mesoctl app exec mail/copy -- cat /spool/state
exits 6 mesoctl volume backup mail/copy
