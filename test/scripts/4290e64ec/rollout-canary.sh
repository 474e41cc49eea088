#!/bin/bash
# Page deployments, "Canaries": an update starts one more instance, and waits for "app promote" or "app abort".
. "$LIBRARY"

deploy() {
  echo "{kind: app, name: canary, instances: 2, cmd: sleep $1, rollout: {canary: 1, min_healthy: 1s, drain: 0s}}" |
    mesoctl app deploy - "${@:2}"
}
# has COUNTS: the numbers of instances of each version, oldest first.
has() { mesoctl app show canary --json | satisfies ".instances | group_by(.version) | map(length) == $1"; }

deploy 1001
deploy 1002 --json | satisfies '.[0] | .rollout == "awaiting" and .verdict.state == "paused" and .verdict.code == "awaiting-promotion"'
has '[2, 1]'
exits 6 deploy 1003
mesoctl app abort canary
mesoctl app show canary --json | satisfies '.definition.cmd == "sleep 1001" and .ready == 2'

deploy 1004
mesoctl app promote canary --json | satisfies '.verdict.code == "ready"'
has '[2]'
mesoctl app show canary --json | satisfies '.definition.cmd == "sleep 1004"'
