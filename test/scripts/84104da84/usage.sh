#!/bin/bash
# Page usage: a run is charged to its team, role and project, in hours and GiB.
. "$LIBRARY"

# The command allocates 20 MB, and then computes until its own CPU time is 0.5 s.
mesoctl job run study/fit --role lab/vision --cpus 2 --mem 1G -- 'dd if=/dev/zero of=/dev/null bs=20M count=1
  while read -r stat </proc/self/stat && set -- $stat && [ $((${14} + ${15})) -lt 50 ]; do :; done'

is_charged() {
  mesoctl usage --role lab/vision --by team,role,project,workload --json | tee usage.json |
    satisfies '.[0].used_cpu_hours * 3600 >= 0.45'
}
eventually is_charged
satisfies 'map([.team, .role, .project, .workload, .gpu_hours]) == [["lab", "lab/vision", "study", "study.fit", 0]]' <usage.json
satisfies '.[0] | .used_cpu_hours < .allocated_cpu_hours and
  (.allocated_cpu_hours / .allocated_mem_gib_hours * 10 | round) == 20' <usage.json
mesoctl usage | has_columns 'ROLE CPU HOURS CPU USED GIB HOURS GIB USED GPU HOURS'
mesoctl usage -o csv | tr ',\r' ' ' |
  has_columns 'role allocated_cpu_hours used_cpu_hours allocated_mem_gib_hours used_mem_gib_hours gpu_hours'

is_measured() {
  mesoctl job show study/fit --json |
    satisfies '.last_run | .cpu_seconds >= 0.45 and .cpu_seconds < 10 and .peak_mem_mb >= 20 and .peak_mem_mb < 1024'
}
eventually is_measured
