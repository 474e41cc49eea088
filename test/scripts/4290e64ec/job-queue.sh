#!/bin/bash
# Page batch: default priorities, preemption and run limits, which do not apply to "task launch".
# Cluster: own
. "$LIBRARY"

queue_is() { mesoctl job queue "${@:2}" --json | satisfies "map([.job, .state, .priority]) | sort == $1"; }

mesoctl quota set lab --max-priority 50 --max-kill-after 2d
exits 2 mesoctl job run --role lab --kill-after 3d -- true
install -m 666 /dev/null starts
mesoctl job run filler -d --role lab --cpus 15 --array 1-2 --preemptible -- "echo \${MESOCTL_RUN_PREEMPTIONS:-0} >>$PWD/starts; sleep 3600"
eventually prints $'0\n0' cat starts
queue_is '[["filler", "running", 10]]' --all
queue_is '[]'

# Only a higher priority preempts. The preempted index returns without using a retry.
mesoctl job run patient -d --role lab --cpus 15 --priority 10 -- true
eventually queue_is '[["patient", "waiting", 10]]'
mesoctl job queue --json | satisfies '.[0] | .position == 1 and .role == "lab" and .needs.cpus == 15 and .needs.mem == 256'
mesoctl job queue | has_columns 'POS RUN BY PRIORITY NEEDS WAITED REASON USAGE STARTS IN'
mesoctl job stop patient
mesoctl job run urgent --role lab --cpus 15 --timeout 3m -- true
eventually prints $'0\n0\n1' cat starts

# A task is no run: it starts beyond the account's limit, and programs do not find it in the queue.
mesoctl quota set lab --account-limit cpus=0.5
prints launched mesoctl task launch --role lab --cpus 1 -- echo launched
mesoctl task launch -d --role lab --cpus 1 -- sleep 3600
mesoctl job queue --all --json | satisfies 'map(.job) | unique == ["filler"]'
mesoctl job queue --all | has_columns 'RUN STATE BY GPUS GPU USED HOSTS ENDS IN NEEDS AGE REASON'
prints 1 grep -c . <(mesoctl job queue --all --no-header)
