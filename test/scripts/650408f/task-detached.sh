#!/bin/bash
# Page operations, "Looking at a cluster": a detached task is listed, read and killed.
. "$LIBRARY"

id=$(mesoctl task launch --detach --name clock -- 'echo tick; echo tock >&2; exec sleep 3600')
mesoctl task list --filter name=clock --json | satisfies 'length == 1 and (.[0] |
  .state == "TASK_RUNNING" and .role == "*" and .resources.cpus == 0.1 and .resources.mem_mb == 256)'
mesoctl task list | has_columns 'TASK FRAMEWORK STATE CPU MEM HOST SINCE WHY'
eventually prints tock mesoctl task logs clock --stderr
prints tick mesoctl task logs "$id"

exits 2 mesoctl task kill --filter name=clock
mesoctl task kill clock
mesoctl task show "$id" --json | satisfies '.state == "TASK_KILLED"'
