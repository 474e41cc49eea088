#!/bin/bash
# Page agents, "Draining an agent": apps move before they stop, runs get time to finish, and the rest is killed.
# Cluster: own
. "$LIBRARY"

first=$(mesoctl agent list -o name | head -1)
second=$(mesoctl agent list -o name | tail -1)
is() { mesoctl agent list --json | satisfies ".[] | select(.id == \"$1\") | .state == \"$2\""; }

install -m 666 /dev/null events
mesoctl agent deactivate "$second"
is "$second" DEACTIVATED
mesoctl app run web -d -- "exec >>$PWD/events; trap 'sleep 1; echo stop; exit' TERM; echo start; sleep 3600 & wait"
mesoctl job run report -d -- "until test -e $PWD/finish; do sleep 0.2; done"
mesoctl task launch -d --name stray -- sleep 3600
eventually prints start cat events
mesoctl agent reactivate "$second"

mesoctl agent drain "$first" --dry-run --json | satisfies '.change == "drain" and .dry_run and .tasks == 3'
exits 2 mesoctl agent drain "$first"
is "$first" ACTIVE

mesoctl agent drain "$first" --yes --json >drain.json &
eventually prints $'start\nstart\nstop' cat events
mesoctl job show report --json | satisfies '.last_run.state == "running"'
touch finish
wait $!
satisfies ".id == \"$first\" and .deadline_expired == false" <drain.json
eventually is "$first" DRAINED
mesoctl job show report --json | satisfies '.last_run.state == "succeeded"'
mesoctl task show stray --json | satisfies '.state == "TASK_KILLED"'
mesoctl app show web --json | satisfies ".instances | map([.agent, .ready]) == [[\"$second\", true]]"
is_healthy() { mesoctl problem list --json | satisfies '.total == 0'; }
eventually is_healthy
mesoctl agent list | has_columns 'AGENT HOST STATE TASKS CPU MEM DISK AGE'

# The deadline kills a run, whatever its time limit.
mesoctl job run long -d --kill-after 1h -- sleep 3600
is_long() { mesoctl job show long --json | satisfies ".last_run.state == \"$1\""; }
eventually is_long running
mesoctl agent reactivate "$first"
mesoctl agent drain "$second" --yes --deadline 2s --json | satisfies '.deadline_expired'
eventually is_long failed
