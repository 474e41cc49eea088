#!/bin/bash
# Pages projects, "Plans" and "Rollback", and volumes: a deployment may change volumes, and a rollback needs consent.
# Cluster: own
. "$LIBRARY"

# deploy VOLUME
deploy() {
  mesoctl project deploy -f - <<END
name: index
services:
  db: {image: busybox, volumes: ["$1:/data"]}
volumes: {$1: {}}
x-mesoctl: {release: {stable_for: 1s}}
END
}
write() { mesoctl app exec index/db -- touch "/data/$1"; }
has() { prints "$1" mesoctl app exec index/db -- ls /data; }

deploy blue
write old
deploy green
has ''
write new
exits 6 mesoctl project rollback index
has new

# An earlier file returns to its volume, and both volumes keep their data.
deploy blue
has old
mesoctl volume list --json |
  satisfies 'map(select(.app | startswith("/index:")) | [.app, .state]) | sort == [["/index:blue", "in-use"], ["/index:green", "spare"]]'
mesoctl project rollback index --accept-data-risk
has new
mesoctl app rollback index/db --accept-data-risk
has old

# A service restarts on a volume that has become empty.
mesoctl app exec index/db -- /bin/busybox rm /data/old
mesoctl project restart index
has ''
