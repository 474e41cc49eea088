#!/bin/bash
# Page jobs: the directory, variables and output files of a run.
. "$LIBRARY"

chmod 777 .
UNNAMED=yes prints "$PWD unset" mesoctl job run -- 'echo "$(pwd) ${UNNAMED-unset}"'
mesoctl job run sandboxed -- 'test . -ef "$MESOS_SANDBOX"'
echo 'echo trained' >local.sh
prints trained mesoctl job run --config-file train.sh=local.sh -- sh train.sh

echo stale >sweep_001.out
chmod 666 sweep_001.out
mesoctl job run sweep --array 1-2 --output %x_%3a.out -- 'echo $MESOCTL_ARRAY_INDEX'
prints $'1\n2' cat sweep_001.out sweep_002.out

mesoctl job show sweep --json | satisfies '.last_run.state == "succeeded" and .priority == 50'
