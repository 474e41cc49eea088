#!/bin/bash
# Page services, "Jobs": a run forwards its output and exit status, and a job keeps its first definition.
. "$LIBRARY"

exits 3 mesoctl job run once -e WORD=first -- sh -c 'echo $WORD; exit 3' >stdout
prints first cat stdout
prints 'first again' mesoctl job run once -- sh -c 'echo $WORD again'
exits 3 mesoctl job run once
mesoctl job show once --json |
  satisfies '[.runs[] | [.state, .exit_status, .attempt]] == [["failed", 3, 1], ["succeeded", 0, 1], ["failed", 3, 1]]'

mesoctl job schedule yearly --cron '0 2 1 1 *' -- true
mesoctl job suspend yearly
mesoctl job show yearly --json | satisfies '.schedules[0] | .timezone == "UTC" and .enabled == false'
mesoctl job list | has_columns 'JOB LAST RUN AGE NEXT IN SCHEDULE'
