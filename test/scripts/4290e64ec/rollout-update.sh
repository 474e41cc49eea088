#!/bin/bash
# Page deployments, "Rolling updates" and "Rollback": the order of an update, and the versions that it leaves.
. "$LIBRARY"

install -m 666 /dev/null events
# deploy VERSION KEYS [FLAG...]: the task takes a second to stop, so that an overlap shows in the events.
deploy() {
  mesoctl app deploy - "${@:3}" <<END
kind: app
name: ordered
env: {VERSION: "$1"}
cmd: |
  exec >>$PWD/events
  trap 'sleep 1; echo stop \$VERSION; exit' TERM
  echo start \$VERSION; sleep 3600 & wait
$2
END
}

deploy 1 ''
deploy 2 '' --dry-run --json | satisfies 'map([.change, .changed_keys, .restarts]) == [["restart", ["env"], true]]'
# By default, the new instance starts first, also without a health check.
deploy 2 '' -m second --json | satisfies '.[0] | .verdict.state == "ok" and .verdict.code == "ready" and .ready == 1'
deploy 2 '' --json | satisfies 'map(.change) == ["none"]'
# A change of the rollout replaces no instance.
stop_first='rollout: {min_ready: 0%, max_extra: 0%}'
deploy 2 "$stop_first"
deploy 3 "$stop_first"
prints $'start 1\nstart 2\nstop 1\nstop 2\nstart 3' cat events

mesoctl app history ordered --json | satisfies 'map([.number, .message]) == [[4, null], [3, null], [2, "second"], [1, null]]'
mesoctl app history ordered | has_columns 'VERSION NUMBER AGE BY CHANGE MESSAGE'
mesoctl app list | has_columns 'APP STATE READY CPU MEM ADDRESS AGE VERDICT CPU USED MEM USED'

# A rollback keeps the instance count, and a second one undoes the first.
runs() { prints "$1" mesoctl app exec ordered -- printenv VERSION; }
mesoctl app scale ordered 2
mesoctl app rollback ordered --json | satisfies '.wanted == 2 and .ready == 2'
runs 2
mesoctl app rollback ordered
runs 3
exits 3 mesoctl app rollback ordered 99
