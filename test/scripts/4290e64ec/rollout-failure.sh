#!/bin/bash
# Pages deployments and verdicts: a version that never passes its check fails, while the old instance keeps running.
. "$LIBRARY"

# deploy COMMAND ROLLOUT [FLAG...]
deploy() {
  echo "{kind: app, name: guarded, cmd: '$1', health: {cmd: test -e up, interval: 1s}, rollout: {$2}}" |
    mesoctl app deploy - "${@:3}"
}
ready_tasks() { mesoctl app show guarded --json | jq -r '.instances[] | select(.ready) | .task'; }

deploy 'touch up; sleep 3600' ''
task=$(ready_tasks)

exits 1 deploy 'exit 3' 'on_failure: rollback'
is_rolled_back() {
  mesoctl app show guarded --json |
    satisfies '.rollout == "returned" and .verdict.code == "ready" and .definition.cmd == "touch up; sleep 3600"'
}
eventually is_rolled_back
prints "$task" ready_tasks
# The verdict of the change stays.
version=$(mesoctl app history guarded --json | jq -er 'map(select(.definition.cmd == "exit 3"))[0].version')
curl -fsS "http://127.0.0.1:8080/mesoctl/v2/apps/guarded?version=$version" |
  satisfies '.verdict | .state == "failed" and .code == "crash-loop"'

# Without on_failure, repeating a failed deployment fails again, and a correction needs no --force.
exits 1 deploy 'exit 4' ''
exits 1 deploy 'exit 4' ''
prints "$task" ready_tasks
deploy 'sleep 3600' '' --detach
exits 7 deploy 'sleep 3600' '' --timeout 2s
mesoctl app abort guarded
prints "$task" ready_tasks
