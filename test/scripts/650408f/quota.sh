#!/bin/bash
# Page operations, "Looking at a cluster": agents, and a quota that keeps what a change does not name.
. "$LIBRARY"

mesoctl agent list | has_columns 'AGENT HOST STATE TASKS CPU MEM DISK AGE'
mesoctl agent list --json | satisfies 'map([.state, .total.cpus]) == [["ACTIVE", 16], ["ACTIVE", 16]]'

mesoctl quota set eng --guarantee cpus=1 --limit cpus=2
mesoctl quota set eng --limit mem=1G
mesoctl quota list --json |
  satisfies '.[] | select(.role == "eng") | [.guarantees.cpus, .limits.cpus, .limits.mem] == [1, 2, 1024]'
