#!/bin/bash
# Pages jobs and batch: suspending, retrying and stopping runs, labels, dependencies, and what the lists show.
. "$LIBRARY"

chmod 777 .
# Without a schedule, "job suspend JOB" holds the active run, while its running task continues.
mesoctl job run paced -d --array 1-2%1 --workdir "$PWD" -- 'echo $MESOCTL_ARRAY_INDEX >>paced; until test -e go; do sleep 0.2; done'
eventually prints 1 cat paced
mesoctl job suspend paced
touch go
is_held() { mesoctl job queue --json | satisfies 'any(.job == "paced" and .reason == "held")'; }
eventually is_held
prints 1 cat paced
mesoctl job resume paced
mesoctl job run paced-end --after paced -- true
prints $'1\n2' cat paced
exits 6 mesoctl job suspend paced

# With a schedule, it suspends only that.
mesoctl job schedule leap --cron '0 0 29 2 *' -- true
mesoctl job suspend leap --json | satisfies '.schedules == [{cron: "0 0 29 2 *", timezone: "UTC", enabled: false}]'
mesoctl job run leap

# A failed submission is listed, and a retry repeats only its failed indexes.
exits 1 mesoctl job run --name trial --array 1-3 -- 'echo $MESOCTL_ARRAY_INDEX >>trial; test $MESOCTL_ARRAY_INDEX != 2 -o -e fixed'
mesoctl job list --json | satisfies 'map(select(.label == "trial") | [.last_run.state, .last_run.failed_index, .verdict.code]) ==
  [["failed", 2, "run-failed"]]'
mesoctl job list | has_columns 'JOB LAST RUN AGE NEXT IN SCHEDULE SUCCEEDED VERDICT OWNER CPU USED MEM USED LABEL'
touch fixed
mesoctl job retry trial
prints $'1\n2\n2\n3' sort trial

# A label reads its newest run.
mesoctl job run --name twin -- echo older
mesoctl job run --name twin -- echo newer
prints newer mesoctl job logs twin

mesoctl job run --name endless -d -- sleep 3600
mesoctl job stop endless --json | satisfies 'map(.state) == ["stopped"]'
mesoctl job show endless --json | satisfies '.verdict | .state == "failed" and .code == "cancelled"'
